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
        .Include(TlsDefinitions.Of("admin.tls", " /health and /ready need no certificate."), o => o.Tls)
        .Include(TokenAuthDefinitions.Of("admin.auth", "operators"), o => o.Auth);
}
