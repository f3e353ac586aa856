using System.Text.Json;
using Pico.Options.Types;

namespace Pico.Server.Proxy.Ports;

/// <summary>
/// Reads and writes ports. <see cref="PortRules"/> checks what was read.
/// <code>
///   acme-db=:15432,acme-web=:15080?tls=true                                 flags and variables
///   {"acme-db": ":15432", "acme-web": {"listen": ":15080", "tls": true}}    JSON, and mappings of YAML
/// </code>
/// </summary>
internal static class PortSpecs
{
    /// <summary>What is allowed, for people.</summary>
    public const string Rule =
        "ENDPOINT=ADDRESS with optional settings, such as acme-db=:15432 or acme-web=:15080?tls=true&open=true; in a file, a mapping such as acme-web: "
        + "{listen: \":15080\", tls: true}";

    private const string Settings =
        "'listen', 'protocol' (auto, http or tcp), 'alpn' (such as postgresql), and the booleans 'tls', 'proxy-protocol', 'tokens' and 'open'";

    /// <summary>Reads all ports of <paramref name="texts"/>, and adds what is wrong to <paramref name="errors"/>.</summary>
    public static IReadOnlyList<PortOptions> Parse(IEnumerable<string> texts, ICollection<string> errors) =>
        [.. texts.SelectMany(text => text.AsSpan().TrimStart().StartsWith('{') ? ReadJson(text, errors) : ReadSpecs(text, errors))];

    /// <summary>Writes a port as a flag has it.</summary>
    public static string Format(PortOptions port)
    {
        (string Text, bool IsSet)[] settings =
        [
            ($"protocol={NameOf(port.Protocol)}", port.Protocol != PortProtocol.Auto),
            ("tls", port.Tls), ($"alpn={port.Alpn}", port.Alpn.Length > 0),
            ("proxy-protocol", port.ProxyProtocol), ("tokens", port.Tokens), ("open", port.Open),
        ];
        return $"{port.EndpointId}={port.Listen}?{string.Join('&', settings.Where(s => s.IsSet).Select(s => s.Text))}".TrimEnd('?');
    }

    /// <summary>The value of the setting <c>protocol</c>.</summary>
    public static string NameOf(PortProtocol protocol) => protocol switch
    {
        PortProtocol.Http => "http",
        PortProtocol.Tcp => "tcp",
        _ => "auto",
    };

    private static IEnumerable<PortOptions> ReadSpecs(string text, ICollection<string> errors)
    {
        foreach (var spec in text.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries))
        {
            var parts = Array.ConvertAll(spec.Split('?', '&'), part => part.Split('=', 2, StringSplitOptions.TrimEntries));
            if (parts[0] is [var endpoint, var listen])
                yield return Read(endpoint, parts.Skip(1).Select(p => (p[0], p is [_, var value] ? value : "true")).Prepend(("listen", listen)), errors);
            else
                errors.Add($"'{spec}' is not valid; expected {Rule}");
        }
    }

    private static List<PortOptions> ReadJson(string text, ICollection<string> errors)
    {
        try
        {
            using var json = JsonDocument.Parse(text);
            return [.. json.RootElement.EnumerateObject().Select(port => Read(port.Name, SettingsOf(port.Value), errors))];
        }
        catch (Exception exception) when (exception is JsonException or InvalidOperationException)
        {
            errors.Add($"invalid JSON ({exception.Message}); expected {Rule}");
            return [];
        }
    }

    private static IEnumerable<(string, string)> SettingsOf(JsonElement port) =>
        port.ValueKind == JsonValueKind.Object ? port.EnumerateObject().Select(p => (p.Name, p.Value.ToString())) : [("listen", port.ToString())];

    private static PortOptions Read(string endpoint, IEnumerable<(string Name, string Value)> settings, ICollection<string> errors)
    {
        var port = new PortOptions(endpoint.ToLowerInvariant(), "");
        var seen = new HashSet<string>();
        foreach (var (name, value) in settings)
        {
            if (!seen.Add(name))
                errors.Add($"the port for '{endpoint}' sets {name} twice");
            else if (With(port, name, value) is { } changed)
                port = changed;
            else
                errors.Add($"the port for '{endpoint}' does not accept {name}={value}; valid settings are {Settings}");
        }

        return port;
    }

    private static PortOptions? With(PortOptions port, string name, string value) => (name, value.ToLowerInvariant()) switch
    {
        ("listen", _) => port with { Listen = value },
        ("protocol", "auto") => port,
        ("protocol", "http") => port with { Protocol = PortProtocol.Http },
        ("protocol", "tcp") => port with { Protocol = PortProtocol.Tcp },
        ("alpn", not "") => port with { Alpn = value },
        _ when OptionTypes.Switch.TryParse(value, out var isOn) => With(port, name, isOn),
        _ => null,
    };

    private static PortOptions? With(PortOptions port, string name, bool isOn) => name switch
    {
        "tls" => port with { Tls = isOn },
        "proxy-protocol" => port with { ProxyProtocol = isOn },
        "tokens" => port with { Tokens = isOn },
        "open" => port with { Open = isOn },
        _ => null,
    };
}
