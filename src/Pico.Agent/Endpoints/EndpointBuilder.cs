using Pico.Agent.Proxying;
using Pico.Tunnel.Protocol;

namespace Pico.Agent.Endpoints;

/// <summary>
/// Puts one endpoint together from an address and named settings; the same names serve the flag's query and the file's keys.
/// Every setter gives null, or what is wrong with the value in words.
/// </summary>
internal sealed class EndpointBuilder
{
    /// <summary>The settings' names. <see cref="TrySet"/> takes no other.</summary>
    public static IReadOnlyList<string> Settings { get; } = [.. SettingDefinition.All.Select(setting => setting.Name)];

    /// <summary>The settings' names, for messages.</summary>
    public static readonly string SettingNames = string.Join(", ", Settings);

    private readonly List<SettingDefinition> _given = [];
    private EndpointSpec _settings = new() { Id = "", Target = new ServiceTarget("", 0) }; // Build adds the ID and the address
    private ServiceAddress? _address;

    public string? Id { get; private set; }

    public string? SetId(string value)
    {
        if (!EndpointId.TryNormalize(value, out var id))
            return $"\"{value}\" is not a valid endpoint ID: use {EndpointId.Rule}";
        Id = id;
        return null;
    }

    public string? SetAddress(string value)
    {
        var error = ServiceAddress.TryParse(value, out _address);
        return error;
    }

    public string? SetProtocol(string value)
    {
        if (_address is null)
            return null;
        if (!ServiceAddress.IsScheme(value))
            return $"\"{value}\" is not a supported protocol: use {ServiceAddress.Schemes}";
        if (_address.Scheme is { } scheme && !scheme.Equals(value, StringComparison.OrdinalIgnoreCase))
            return $"'protocol' is {value}, but the address begins with {scheme}://";
        _address = _address with { Scheme = value.ToLowerInvariant() };
        return null;
    }

    /// <summary>Sets what <paramref name="key"/> names; false if it names nothing.</summary>
    public bool TrySet(string key, string value, out string? error)
    {
        error = null;
        if (SettingDefinition.All.FirstOrDefault(setting => setting.Name == key) is not { } definition)
            return false;
        _given.Add(definition);
        (_settings, error) = definition.Parse(_settings, new(key, value));
        return true;
    }

    /// <summary>The endpoint, once ID and address are set; <paramref name="error"/> says what does not fit together.</summary>
    public EndpointSpec? Build(out string? error)
    {
        error = null;
        if (_address is null)
            return null;
        if (_address.WithDefaultPort() is not { } address)
        {
            error = "the address has no port: specify one, such as localhost:4000";
            return null;
        }

        error = FindOutOfScope(address) ?? FindConflict(address);
        var hasTarget = address.IsProxy == (_settings.Allow is not null);
        if (error is not null || Id is null || !hasTarget)
            return null;
        var spec = _settings with
        {
            Id = Id,
            Protocol = address.Protocol,
            Target = address.IsProxy ? _settings.Target : ServiceAt(address),
            Tls = address.UsesTls ? _settings.Tls ?? TlsSettings.Default : null,
        };
        error = spec.PolicyProblem;
        return error is null ? spec : null;
    }

    private static ServiceTarget ServiceAt(ServiceAddress address) =>
        new(address.Host, address.Port) { MayLackTcp = address.Scheme is null && DatabaseNotice.FindService(address.Port) is not null };

    private static string WithAlternative(string refusal, SettingDefinition setting) => setting.Alternative is { } other ? $"{refusal}; {other}" : refusal;

    private SettingDefinition? FirstOf(SettingScope scope) => _given.Find(setting => setting.Scope == scope);

    private string? FindOutOfScope(ServiceAddress address)
    {
        var ofService = FirstOf(SettingScope.Tls) ?? FirstOf(SettingScope.HealthTuning) ?? FirstOf(SettingScope.HealthCheck);
        if (address.IsProxy && FirstOf(SettingScope.Proxy) is null)
            return $"a proxy needs the '{SettingDefinition.Allow}' setting, with destinations such as {AllowRule.Examples}";
        if (!address.IsProxy && FirstOf(SettingScope.Proxy) is { } ofProxy)
            return WithAlternative($"the '{ofProxy.Name}' setting applies only to {ServiceAddress.Proxy}", ofProxy);
        if (address.IsProxy && ofService is not null)
            return $"'{ofService.Name}' does not apply to a proxy, which has no service of its own";
        if (address.Scheme != "tcp" && FirstOf(SettingScope.Tcp) is { } ofTcp)
            return WithAlternative($"'{ofTcp.Name}' applies only to tcp:// services", ofTcp);
        if (!address.UsesTls && FirstOf(SettingScope.Tls) is { } ofTls)
            return $"'{ofTls.Name}' applies only to https services: start the address with https://, or with h2:// for HTTP/2";
        return null;
    }

    private string? FindConflict(ServiceAddress address)
    {
        if (_settings.Tls is { } tls && tls.CertificateFile.Length > 0 != tls.KeyFile.Length > 0)
            return "client-certificate and client-key must both be set, even if one file contains the certificate and its key";
        if (FirstOf(SettingScope.HealthCheck) is null && FirstOf(SettingScope.HealthTuning) is { } tuning)
            return $"{tuning.Name} requires a health check: add health=tcp or health=/path";
        if (_settings.Health is { Path.Length: > 0 } && address.Protocol != EndpointProtocol.Http)
            return $"'health' is set to an HTTP path, but the service speaks {address.Scheme}: use health=tcp";
        return null;
    }
}
