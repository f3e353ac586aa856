using Pico.Agent.Dialing;

namespace Pico.Agent.Endpoints;

/// <summary>A setting as a user has written it, in a flag's query or in a file.</summary>
/// <param name="Name">The setting's name.</param>
/// <param name="Value">Its value, without escapes.</param>
internal readonly record struct SettingText(string Name, string Value)
{
    /// <summary>Returns null if <paramref name="isValid"/>, and otherwise an error that ends with <paramref name="advice"/>.</summary>
    public string? Require(bool isValid, string advice) => isValid ? null : $"\"{Value}\" is not a valid value for '{Name}': {advice}";

    /// <summary>Returns null if the value can be the path to a certificate or key, and otherwise an error that does not quote it.</summary>
    public string? RequireLoginFile()
    {
        if (Value.Length == 0)
            return $"{Name} is empty: specify the path to a PEM file";
        return Value.Contains("-----BEGIN", StringComparison.Ordinal) || TokenSource.IsSecret(Value) ? $"{Name} must be a path, not file contents" : null;
    }
}

/// <summary>The result of parsing one setting.</summary>
/// <param name="Spec">The endpoint with the setting. After an error, it only serves to find further errors.</param>
/// <param name="Error">What is wrong with the value; null if it is valid.</param>
internal readonly record struct ParsedSetting(EndpointSpec Spec, string? Error);
