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

    private static readonly string[] ServerKeys = [nameof(PicoOptions.Server), nameof(PicoOptions.Servers)];
    private static readonly string[] ListKeys = [.. ServerKeys, nameof(PicoOptions.PathPrefixes)];

    // Each setter returns an error message, or null on success.
    private static readonly Dictionary<string, Func<PicoOptions, IConfigurationSection, string?>> Keys = new(StringComparer.OrdinalIgnoreCase)
    {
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
        [nameof(PicoOptions.Settings)] = SetSettings,
        [nameof(PicoOptions.AutoStart)] = (o, s) => SetSwitch(s, v => o.AutoStart = v),
        [nameof(PicoOptions.OpenPorts)] = (o, s) => SetSwitch(s, v => o.OpenPorts = v),
    };

    /// <summary>Applies the shared section, and then the endpoint's own. Errors go to <see cref="PicoOptions.BindingErrors"/>.</summary>
    public static void Bind(PicoOptions options, IConfiguration configuration, string endpointId)
    {
        var shared = configuration.GetSection(Section).GetChildren().Where(key => !key.Path.Equals(EndpointsSection, StringComparison.OrdinalIgnoreCase));
        var lists = new ListReader(configuration, options.BindingWarnings);
        BindSection(options, [.. shared], lists);
        BindSection(options, [.. configuration.GetSection($"{EndpointsSection}:{endpointId}").GetChildren()], lists);
    }

    /// <summary>True for a valid item of <see cref="PicoOptions.PathPrefixes"/>.</summary>
    public static bool IsPathPrefix(string text) => text is ['/', ..] && !text.AsSpan().ContainsAny('*', '?', '{');

    private static void BindSection(PicoOptions options, IConfigurationSection[] keys, ListReader lists)
    {
        if (lists.Read(keys, ServerKeys, text => ServerUrl.TryParse(text, out _, out _)) is { } servers)
            Report(servers.Path, SetServers(options, servers));
        if (lists.Read(keys, [nameof(PicoOptions.PathPrefixes)], IsPathPrefix) is { } prefixes)
            Report(prefixes.Path, SetPathPrefixes(options, prefixes));
        foreach (var key in keys.Where(key => !ListKeys.Contains(key.Key, StringComparer.OrdinalIgnoreCase)))
        {
            if (Keys.TryGetValue(key.Key, out var set))
                Report(key.Path, set(options, key));
            else
                Report(key.Path, $"This is not a known option: expected {string.Join(", ", ListKeys.Concat(Keys.Keys))}.");
        }

        void Report(string path, string? problem)
        {
            if (problem is not null)
                options.BindingErrors.Add($"{path}: {problem}");
        }
    }

    private static string? SetText(IConfigurationSection key, Action<string?> set)
    {
        set(key.Value);
        return key.GetChildren().Any() ? "Specify a single value, not a list or an object." : null;
    }

    private static string? SetSwitch(IConfigurationSection key, Action<bool> set)
    {
        if (!bool.TryParse(key.Value, out var value))
            return $"\"{key.Value}\" is not a boolean: use true or false.";
        set(value);
        return null;
    }

    private static string? SetConnections(PicoOptions options, IConfigurationSection key)
    {
        if (!int.TryParse(key.Value, CultureInfo.InvariantCulture, out var count))
            return $"\"{key.Value}\" is not a number.";
        options.Connections = count;
        return null;
    }

    private static string? SetProtocol(PicoOptions options, IConfigurationSection key)
    {
        if (!Enum.GetNames<PicoProtocol>().Contains(key.Value, StringComparer.OrdinalIgnoreCase))
            return $"\"{key.Value}\" is not a supported protocol: use Http or H2C.";
        options.Protocol = Enum.Parse<PicoProtocol>(key.Value!, ignoreCase: true);
        return null;
    }

    private static string? SetServers(PicoOptions options, ConfiguredList list)
    {
        options.Servers.Clear();
        foreach (var text in list.Items)
        {
            if (!ServerUrl.TryParse(text, out var server, out var problem))
                return problem;
            options.Servers.Add(server);
        }

        return null;
    }

    private static string? SetPathPrefixes(PicoOptions options, ConfiguredList list)
    {
        options.PathPrefixes.Clear();
        foreach (var prefix in list.Items)
            options.PathPrefixes.Add(prefix);
        // An empty list would expose every path, so reject it. A deployment template may have left a variable empty by mistake.
        return options.PathPrefixes.Count == 0 ? "The list is empty: specify paths such as /api, or / for all paths." : null;
    }

    private static string? SetSettings(PicoOptions options, IConfigurationSection key)
    {
        foreach (var setting in key.GetChildren())
            options.Settings[setting.Key] = setting.Value ?? "";
        return string.IsNullOrEmpty(key.Value) ? null : $"Specify a key for each setting, such as {key.Path}:session.";
    }
}
