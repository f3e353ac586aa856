using Pico.Options.Definitions;
using Pico.Options.Types;
using Pico.Server.Auth;
using Pico.Server.Tls;

namespace Pico.Server.Admin;

/// <summary>The options of the admin port.</summary>
internal static class AdminDefinitions
{
    public static OptionSet<AdminOptions> All { get; } = new OptionSet<AdminOptions>()
        .Add(
            "admin.bind-addr", OptionTypes.Address, o => o.BindAddress, (o, v) => o.BindAddress = v,
            "Address for /health, /ready, /metrics, /status and /drain. For operators only.")
        .Add(
            "admin.controller-account",
            OptionTypes.Matching("account", "NAMESPACE/NAME such as pico/pico-controller, or '' for none", text => text.Split('/') is [""] or [{ Length: > 0 }, { Length: > 0 }]),
            o => o.ControllerAccount, (o, v) => o.ControllerAccount = v,
            "ServiceAccount whose token (audience pico-admin) can read /status/ports without an operator's token or certificate. "
                + "If operators need neither, only localhost and the ServiceAccounts of its namespace can read the status. Probes and /metrics stay open.")
        .Include(
            AnonymousRule.Define<AdminOptions>(
                "admin", "read the status and metrics", o => o.AllowUnauthenticatedFrom, (o, v) => o.AllowUnauthenticatedFrom = v),
            o => o)
        .Include(TlsDefinitions.Of("admin.tls", " /health and /ready need no certificate."), o => o.Tls)
        .Include(TokenAuthDefinitions.Of("admin.auth", "operators"), o => o.Auth);
}
