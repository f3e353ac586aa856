using System.Globalization;
using Pico.Agent.Dialing;
using Pico.Agent.Proxying;
using Pico.Options;
using Pico.Options.Endpoints;
using Pico.Options.Net;
using Pico.Options.Types;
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

    private TlsSettings _tls = TlsSettings.Default;
    private HealthCheckSettings _health = new();
    private string? _firstTlsKey;
    private string? _firstHealthKey;
    private bool _checksHealth;
    private ServiceAddress? _address;
    private EndpointPolicy _policy = EndpointPolicy.None;
    private AllowList? _allow;
    private bool _hasAllow;
    private DateTimeOffset? _until;
    private ProxyProtocolVersion _sendProxy;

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
        if (!Settings.Contains(key))
            return false;
        switch (key)
        {
            case "ca":
                _tls = _tls with { CaFile = value };
                _firstTlsKey ??= key;
                error = value.Length == 0 ? "the 'ca' setting is empty: specify the path to a PEM file" : null;
                break;
            case "client-certificate" or "client-key":
                _tls = key == "client-key" ? _tls with { KeyFile = value } : _tls with { CertificateFile = value };
                _firstTlsKey ??= key;
                error = value.Length == 0 ? $"{key} is empty: specify the path to a PEM file"
                    : value.Contains("-----BEGIN", StringComparison.Ordinal) || TokenSource.IsSecret(value) ? $"{key} must be a path, not file contents"
                    : null;
                break;
            case "server-name":
                _tls = _tls with { ServerName = value };
                _firstTlsKey ??= key;
                error = HostName.IsValid(value) ? null : $"\"{value}\" is not a valid server name: specify a host name";
                break;
            case "insecure":
                error = OptionTypes.Switch.TryParse(value, out var isInsecure) ? null : $"\"{value}\" is not a valid value for 'insecure': use true or false";
                _tls = _tls with { Insecure = isInsecure };
                _firstTlsKey ??= key;
                break;
            case "ciphers":
                _tls = _tls with { OffersLegacyCiphers = value == "legacy" };
                _firstTlsKey ??= key;
                error = value is "legacy" or "modern" ? null : $"\"{value}\" is not a valid value for 'ciphers': use 'modern' or 'legacy'";
                break;
            case "health":
                _health = _health with { Path = value.Equals("tcp", StringComparison.OrdinalIgnoreCase) ? "" : value };
                _checksHealth = true;
                error = IsHealthCheck(value) ? null : $"\"{value}\" is not a valid value for 'health': use 'tcp', or an HTTP path that begins with /";
                break;
            case "health-interval":
                error = SetDuration(key, value, d => _health = _health with { Interval = d });
                break;
            case "health-timeout":
                error = SetDuration(key, value, d => _health = _health with { Timeout = d });
                break;
            case "healthy-threshold":
                error = SetCount(key, value, n => _health = _health with { HealthyThreshold = n });
                break;
            case "unhealthy-threshold":
                error = SetCount(key, value, n => _health = _health with { UnhealthyThreshold = n });
                break;
            case "send-proxy":
                _sendProxy = value == "v1" ? ProxyProtocolVersion.V1 : ProxyProtocolVersion.V2;
                error = value is "v1" or "v2" ? null : $"\"{value}\" is not a valid value for 'send-proxy': use 'v1' or 'v2'";
                break;
            case "allow":
                // Given twice, both count, as for access.
                _allow = AllowList.Parse(_allow is null ? value : $"{_allow}+{value}", out error);
                _hasAllow = true;
                break;
            case "until":
                var isTime = Timestamp.TryParse(value, out var until);
                _until = isTime && !(_until < until) ? until : _until; // given twice, the earlier one holds
                error = isTime ? null : $"\"{value}\" is not a valid value for 'until': specify {Timestamp.Rule}";
                break;
            default:
                _policy.TrySet(key, value, out _policy, out error);
                break;
        }

        return true;
    }

    /// <summary>The endpoint, once ID and address are set; <paramref name="error"/> says what does not fit together.</summary>
    public EndpointSpec? Build(out string? error)
    {
        error = null;
        if (_address is null)
            return null;
        if (_address.WithDefaultPort() is not { } address)
            error = "the address has no port: specify one, such as localhost:4000";
        else if (address.IsProxy && !_hasAllow)
            error = $"a proxy needs the 'allow' setting, with destinations such as {AllowRule.Examples}";
        else if (!address.IsProxy && _hasAllow)
            error = $"the 'allow' setting applies only to {ServiceAddress.Proxy}; use the 'access' setting to restrict who can connect";
        else if (address.IsProxy && (_firstTlsKey ?? _firstHealthKey ?? (_checksHealth ? "health" : null)) is { } key)
            error = $"'{key}' does not apply to a proxy, which has no service of its own";
        else if (_sendProxy != ProxyProtocolVersion.None && address.Scheme != "tcp")
            error = "'send-proxy' applies only to tcp:// services; an HTTP service gets the client's address in X-Forwarded-For";
        else if (_firstTlsKey is not null && !address.UsesTls)
            error = $"'{_firstTlsKey}' applies only to https services: start the address with https://, or with h2:// for HTTP/2";
        else if (_tls.CertificateFile.Length > 0 != _tls.KeyFile.Length > 0)
            error = "client-certificate and client-key must both be set, even if one file contains the certificate and its key";
        else if (_firstHealthKey is not null && !_checksHealth)
            error = $"{_firstHealthKey} requires a health check: add health=tcp or health=/path";
        else if (_checksHealth && _health.Path.Length > 0 && address.Protocol != EndpointProtocol.Http)
            error = $"'health' is set to an HTTP path, but the service speaks {address.Scheme}: use health=tcp";
        else if (Id is not null && address.IsProxy == (_allow is not null))
        {
            var spec = new EndpointSpec
            {
                Id = Id,
                Protocol = address.Protocol,
                Target = _allow is null ? ServiceAt(address) : new ProxyTarget(_allow),
                Tls = address.UsesTls ? _tls : null,
                Health = _checksHealth ? _health : null,
                Policy = _policy,
                Until = _until,
                SendProxy = _sendProxy,
            };
            error = spec.PolicyProblem;
            return error is null ? spec : null;
        }

        return null;
    }

    private static ServiceTarget ServiceAt(ServiceAddress address) =>
        new(address.Host, address.Port) { MayLackTcp = address.Scheme is null && DatabaseNotice.FindService(address.Port) is not null };

    private static bool IsHealthCheck(string value) =>
        value.Equals("tcp", StringComparison.OrdinalIgnoreCase)
        || (value.StartsWith('/') && value.Length <= 1000 && !value.AsSpan().ContainsAnyExceptInRange('!', '~'));

    private string? SetDuration(string key, string value, Action<TimeSpan> set)
    {
        _firstHealthKey ??= key;
        if (!Duration.TryParse(value, out var duration) || duration < TimeSpan.FromMilliseconds(100) || duration > TimeSpan.FromHours(24))
            return $"\"{value}\" is not a valid value for '{key}': specify a duration from 100ms to 24h, such as 10s";
        set(duration);
        return null;
    }

    private string? SetCount(string key, string value, Action<int> set)
    {
        _firstHealthKey ??= key;
        if (!int.TryParse(value, NumberStyles.None, CultureInfo.InvariantCulture, out var count) || count is < 1 or > 100)
            return $"\"{value}\" is not a valid value for '{key}': specify a number from 1 to 100";
        set(count);
        return null;
    }
}
