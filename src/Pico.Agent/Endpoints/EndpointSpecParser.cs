using Pico.Agent.Dialing;
using Pico.Core;
using Pico.Core.Net;

namespace Pico.Agent.Endpoints;

/// <summary>
/// Reads endpoints as they are written on the command line: <c>ID/ADDRESS[?SETTINGS]</c>, several separated by commas.
/// </summary>
/// <remarks>
/// <para><c>ADDRESS</c> is a port on localhost (<c>orders/4000</c>), <c>host:port</c>, or that with what the service speaks before it:
/// <c>http://</c> (the default), <c>https://</c> (HTTP/1.1, the agent speaks TLS to the service), <c>h2c://</c> (HTTP/2 without TLS, gRPC),
/// <c>h2://</c> (HTTP/2, the agent speaks TLS), <c>tcp://</c>. With <c>proxy://</c>, clients choose among the destinations of <c>allow</c>.</para>
/// <para><c>SETTINGS</c> are written as in a URL, <c>?key=value&amp;key=value</c>, with percent-encoding where a value has <c>,</c> <c>&amp;</c>
/// <c>%</c>. <see cref="SettingDefinition.All"/> lists them.</para>
/// </remarks>
internal static class EndpointSpecParser
{
    /// <summary>What an endpoint looks like, for messages and help.</summary>
    public const string Example = "my-endpoint/localhost:4000";

    /// <summary>
    /// Reads all endpoints of <paramref name="values"/>, each of which may hold several. Adds a message to <paramref name="errors"/> for each
    /// thing that is wrong; what is right is returned all the same.
    /// </summary>
    public static IReadOnlyList<EndpointSpec> Parse(IEnumerable<string> values, ICollection<string> errors)
    {
        ArgumentNullException.ThrowIfNull(values);
        ArgumentNullException.ThrowIfNull(errors);
        var specs = new List<EndpointSpec>();
        foreach (var value in values)
        {
            // A password may hold the characters that separate endpoints and settings, so any error could quote a part of it.
            var shown = Secrets.HideUserInfo(value);
            var withheld = new List<string>();
            ParseList(value, specs, shown == value ? errors : withheld);
            if (withheld.Count > 0)
                errors.Add($"\"{shown}\" {ServiceAddress.HasUser}. If the @ is part of a setting, encode it as %40.");
        }

        RefuseDuplicates(specs, errors);
        return specs;
    }

    internal static void RefuseDuplicates(IEnumerable<EndpointSpec> specs, ICollection<string> errors)
    {
        var seen = new Dictionary<string, EndpointSpec>(StringComparer.Ordinal);
        foreach (var spec in specs)
        {
            if (!seen.TryAdd(spec.Id, spec))
                errors.Add($"Endpoint \"{spec.Id}\" is defined twice, as {seen[spec.Id].Url} and as {spec.Url}: IDs must be unique per agent.");
        }
    }

    private static void ParseList(string value, List<EndpointSpec> specs, ICollection<string> errors)
    {
        string? list = null; // how the last endpoint's list is written, if it has one
        foreach (var text in value.Split(',', StringSplitOptions.TrimEntries))
        {
            if (list is not null && IsOfList(text))
            {
                errors.Add($"\"{text}\" is not a valid endpoint: commas separate endpoints, so join the values of {list}.");
                continue;
            }

            list = text.Contains("allow=", StringComparison.Ordinal) ? "'allow' with '+', as in allow=db.corp:5432+10.2.0.0/24:443"
                : text.Contains("access=", StringComparison.Ordinal) ? "'access' with '+', as in access=token+10.0.0.0/8"
                : null;
            if (ParseOne(text, errors) is { } spec)
                specs.Add(spec);
        }
    }

    // No endpoint ID has a dot or a colon, and every network has.
    private static bool IsOfList(string text) => text.Split('&')[0] is var part && (part == "token" || part.Split('/')[0].AsSpan().ContainsAny('.', ':'));

    // A path may contain these characters, so "health=/ready?access=…" would be a valid health check of an open endpoint.
    private static string? FindSwallowedSetting(string key, string setting)
    {
        var names = setting.Split('?', ';').Skip(1).Where(part => part.Contains('=', StringComparison.Ordinal)).Select(part => part.Split('=')[0]);
        return names.FirstOrDefault(name => EndpointBuilder.Settings.Contains(name, StringComparer.OrdinalIgnoreCase)) is { } swallowed
            ? $"'{swallowed}' would be part of the value of '{key}': separate settings with &. If the value does contain ? or ;, encode it as %3F or %3B"
            : null;
    }

    private static EndpointSpec? ParseOne(string text, ICollection<string> errors)
    {
        var slash = text.IndexOf('/', StringComparison.Ordinal);
        var question = text.IndexOf('?', StringComparison.Ordinal);
        // The first slash may be that of a scheme or of a setting.
        if (slash <= 0 || slash == text.Length - 1 || text[slash - 1] == ':' || (question >= 0 && question < slash))
        {
            errors.Add($"\"{UrlText.HideQuery(text)}\" is not a valid endpoint: use ID/ADDRESS, such as {Example}.");
            return null;
        }

        var address = text[(slash + 1)..(question < 0 ? text.Length : question)];
        var builder = new EndpointBuilder();
        var found = new List<string>();
        var shown = text;
        Report(builder.SetId(text[..slash]));
        Report(builder.SetAddress(address));
        if (question >= 0)
        {
            foreach (var setting in text[(question + 1)..].Split('&'))
                Apply(setting);
        }

        var spec = builder.Build(out var misfit);
        Report(misfit);
        foreach (var error in found)
            errors.Add($"\"{shown}\": {error}.");
        return found.Count == 0 ? spec : null;

        void Apply(string setting)
        {
            var (key, value) = setting.IndexOf('=', StringComparison.Ordinal) is >= 0 and var equals
                ? (setting[..equals], Uri.UnescapeDataString(setting[(equals + 1)..]))
                : (setting, "");
            if (!builder.TrySet(key, value, out var error))
                (shown, error) = (UrlText.HideQuery(text), $"\"{key}\" is not a known setting: expected {EndpointBuilder.SettingNames}");
            else if (TokenSource.IsSecret(value))
                shown = UrlText.HideQuery(text);
            Report(error ?? FindSwallowedSetting(key, setting));
        }

        void Report(string? error)
        {
            if (error is not null)
                found.Add(error);
        }
    }
}
