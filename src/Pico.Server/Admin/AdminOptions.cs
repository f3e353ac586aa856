using Pico.Server.Auth;
using Pico.Server.Tls;

namespace Pico.Server.Admin;

/// <summary>The admin port: health, readiness, metrics, status. What each option does, and what it may be, stands in <see cref="AdminDefinitions"/>.</summary>
public sealed class AdminOptions
{
    /// <summary><c>admin.bind-addr</c>.</summary>
    public string BindAddress { get; set; } = ":8003";

    /// <summary>TLS on the port, <c>admin.tls.*</c>. A client certificate that is required is asked for by path: probes need none. Default: none.</summary>
    public TlsOptions Tls { get; } = new();

    /// <summary>The tokens that operators (probes need none) need, <c>admin.auth.*</c>. Default: none.</summary>
    public TokenAuthOptions Auth { get; } = new();

    /// <summary><c>admin.allow-unauthenticated-from</c>.</summary>
    public IReadOnlyList<string> AllowUnauthenticatedFrom { get; set; } = [];

    /// <summary><c>admin.controller-account</c>: <c>namespace/name</c>, or empty.</summary>
    public string ControllerAccount { get; set; } = "";

    /// <summary>True if the controller's token takes the place of an operator's token or certificate.</summary>
    public bool AsksControllerForToken => ControllerAccount.Length > 0 && (Auth.IsEnabled || Tls.EffectiveClientAuth == TlsClientAuth.Require);

    /// <summary>Lets operators change log levels at run time; null disables that. The caller keeps ownership.</summary>
    public ILogLevels? LogLevels { get; set; }
}
