using Pico.Core;

namespace Pico.Agent.Endpoints;

/// <summary>An endpoint as keys and values, as the configuration and the endpoints file have it.</summary>
internal static class EndpointMapping
{
    /// <summary>Reads one. <paramref name="report"/> takes the key that is wrong, or an empty one for the whole, and the message.</summary>
    public static EndpointSpec? Read(IReadOnlyDictionary<string, string> values, Action<string, string> report)
    {
        var builder = new EndpointBuilder();
        var isRight = true;
        Require("id", builder.SetId);
        Require("address", builder.SetAddress);
        if (values.TryGetValue("protocol", out var protocol))
            Report("protocol", builder.SetProtocol(protocol));
        foreach (var (name, value) in values)
        {
            if (name is not ("id" or "address" or "protocol"))
                Report(name, builder.TrySet(name, value, out var error) ? error : Unknown(name));
        }

        var spec = builder.Build(out var misfit);
        Report("", misfit);
        return isRight ? spec : null;

        static string Unknown(string name) => $"\"{Secrets.Hide(name)}\" is not a known key: expected id, address, protocol, {EndpointBuilder.SettingNames}";

        void Require(string name, Func<string, string?> set)
        {
            if (values.TryGetValue(name, out var value))
                Report(name, set(value));
            else if (!values.Keys.Contains(name, StringComparer.OrdinalIgnoreCase)) // that is told as an unknown key
                Report("", $"this endpoint has no '{name}' key");
        }

        void Report(string name, string? error)
        {
            if (error is null)
                return;
            isRight = false;
            report(name, error);
        }
    }
}
