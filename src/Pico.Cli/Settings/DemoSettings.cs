using Microsoft.Extensions.Logging;
using Pico.AgentCommands.Logs;
using Pico.Options.Definitions;
using Pico.Options.Types;
using Pico.Server.Hosting;

namespace Pico.Cli.Settings;

/// <summary>The listen addresses and log options of <c>pico demo</c>.</summary>
internal sealed class DemoSettings
{
    public static OptionSet<DemoSettings> Definitions { get; } = new OptionSet<DemoSettings>()
        .Add(
            "proxy.bind-addr", OptionTypes.Address, s => s.Server.Proxy.BindAddress, (s, v) => s.Server.Proxy.BindAddress = v,
            "Where clients connect.")
        .Add(
            "upstream.bind-addr", OptionTypes.Address, s => s.Server.Upstream.BindAddress, (s, v) => s.Server.Upstream.BindAddress = v,
            "Where the agent connects.")
        .Add(
            "admin.bind-addr", OptionTypes.Address, s => s.Server.Admin.BindAddress, (s, v) => s.Server.Admin.BindAddress = v,
            "Address for /health, /ready, /metrics and /status.")
        .Rules(s => ServerOptionsValidator.Validate(s.Server))
        .Include(LogOptions.Definitions, s => s.Log);

    /// <summary>Loopback only, and nobody to wait for at the end.</summary>
    public ServerOptions Server { get; } = new()
    {
        Proxy = { BindAddress = "localhost:8000" },
        Upstream = { BindAddress = "localhost:8001" },
        Admin = { BindAddress = "localhost:8003" },
        Cluster = { BindAddress = "" },
        DrainDelay = TimeSpan.Zero,
        GracePeriod = TimeSpan.FromSeconds(5),
    };

    /// <summary>Warnings only: the demo prints its own progress.</summary>
    public LogOptions Log { get; } = new() { Level = LogLevel.Warning };
}
