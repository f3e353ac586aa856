using System.Globalization;
using Microsoft.Extensions.Configuration;
using Pico.Agent.Dialing;

namespace Pico.AspNetCore.Configuration;

/// <summary>
/// Reads <see cref="PicoOptions"/> from the configuration, without reflection. Unlike the framework's binder, it reports all wrong values at once, and also
/// unknown keys: a mistyped <c>PathPrefixes</c> would expose every path through the tunnel.
/// </summary>
internal static class OptionsBinder
{
    /// <summary>The section with the options of all endpoints.</summary>
    public const string Section = "Pico";

    /// <summary>The section that has a section for each endpoint.</summary>
    public const string EndpointsSection = "Pico:Endpoints";

    // Each setter returns an error message, or null on success.
    private static readonly Dictionary<string, Func<PicoOptions, IConfigurationSection, string?>> Keys = new(StringComparer.OrdinalIgnoreCase)
    {
        [nameof(PicoOptions.Server)] = SetServers,
        [nameof(PicoOptions.Servers)] = SetServers,
        [nameof(PicoOptions.Token)] = (o, s) => SetText(s, v => o.Token = v),
        [nameof(PicoOptions.TokenFile)] = (o, s) => SetText(s, v => o.TokenFile = v),
        [nameof(PicoOptions.CaFile)] = (o, s) => SetText(s, v => o.CaFile = v),
        [nameof(PicoOptions.CertificateFile)] = (o, s) => SetText(s, v => o.CertificateFile = v),
        [nameof(PicoOptions.KeyFile)] = (o, s) => SetText(s, v => o.KeyFile = v),
        [nameof(PicoOptions.ServerName)] = (o, s) => SetText(s, v => o.ServerName = v),
        [nameof(PicoOptions.HttpProxy)] = (o, s) => SetText(s, v => o.HttpProxy = v),
        [nameof(PicoOptions.HttpProxyCaFile)] = (o, s) => SetText(s, v => o.HttpProxyCaFile = v),
        [nameof(PicoOptions.Name)] = (o, s) => SetText(s, v => o.Name = v),
        [nameof(PicoOptions.Connections)] = SetConnections,
        [nameof(PicoOptions.CongestionControl)] = (o, s) => SetText(s, v => o.CongestionControl = v ?? ""),
        [nameof(PicoOptions.Protocol)] = SetProtocol,
        [nameof(PicoOptions.PathPrefixes)] = SetPathPrefixes,
        [nameof(PicoOptions.Settings)] = SetSettings,
        [nameof(PicoOptions.AutoStart)] = (o, s) => SetSwitch(s, v => o.AutoStart = v),
        [nameof(PicoOptions.OpenPorts)] = (o, s) => SetSwitch(s, v => o.OpenPorts = v),
    };

    /// <summary>Applies the shared section, and then the endpoint's own. Errors go to <see cref="PicoOptions.BindingErrors"/>.</summary>
    public static void Bind(PicoOptions options, IConfiguration configuration, string endpointId)
    {
        var shared = configuration.GetSection(Section).GetChildren().Where(key => !key.Path.Equals(EndpointsSection, StringComparison.OrdinalIgnoreCase));
        foreach (var key in shared.Concat(configuration.GetSection($"{EndpointsSection}:{endpointId}").GetChildren()))
        {
            var problem = Keys.TryGetValue(key.Key, out var set) ? set(options, key) : $"This is no option: give {string.Join(", ", Keys.Keys)}.";
            if (problem is not null)
                options.BindingErrors.Add($"{key.Path}: {problem}");
        }
    }

    private static string? SetText(IConfigurationSection key, Action<string?> set)
    {
        set(key.Value);
        return key.GetChildren().Any() ? "Give one value, not a list or an object." : null;
    }

    private static string? SetSwitch(IConfigurationSection key, Action<bool> set)
    {
        if (!bool.TryParse(key.Value, out var value))
            return $"\"{key.Value}\" is no switch: give true or false.";
        set(value);
        return null;
    }

    private static string? SetConnections(PicoOptions options, IConfigurationSection key)
    {
        if (!int.TryParse(key.Value, CultureInfo.InvariantCulture, out var count))
            return $"\"{key.Value}\" is no number.";
        options.Connections = count;
        return null;
    }

    private static string? SetProtocol(PicoOptions options, IConfigurationSection key)
    {
        if (!Enum.GetNames<PicoProtocol>().Contains(key.Value, StringComparer.OrdinalIgnoreCase))
            return $"\"{key.Value}\" is no protocol: give Http or H2C.";
        options.Protocol = Enum.Parse<PicoProtocol>(key.Value!, ignoreCase: true);
        return null;
    }

    private static string? SetServers(PicoOptions options, IConfigurationSection key)
    {
        options.Servers.Clear();
        foreach (var text in ListOf(key))
        {
            if (!ServerUrl.TryParse(text, out var server, out var problem))
                return problem;
            options.Servers.Add(server);
        }

        return null;
    }

    private static string? SetPathPrefixes(PicoOptions options, IConfigurationSection key)
    {
        options.PathPrefixes.Clear();
        foreach (var prefix in ListOf(key))
            options.PathPrefixes.Add(prefix);
        // An empty list would expose every path, so reject it. A deployment template may have left a variable empty by mistake.
        return options.PathPrefixes.Count == 0 ? "The list is empty: give paths such as /api, or / for all paths." : null;
    }

    private static string? SetSettings(PicoOptions options, IConfigurationSection key)
    {
        foreach (var setting in key.GetChildren())
            options.Settings[setting.Key] = setting.Value ?? "";
        return string.IsNullOrEmpty(key.Value) ? null : $"Give a key for each setting, such as {key.Path}:session.";
    }

    // An environment variable or argument supplies one comma-separated value, which overrides a list from a file.
    private static IEnumerable<string> ListOf(IConfigurationSection key) =>
        string.IsNullOrEmpty(key.Value) ? key.GetChildren().Select(item => item.Value ?? "") : key.Value.Split(',', StringSplitOptions.TrimEntries);
}
