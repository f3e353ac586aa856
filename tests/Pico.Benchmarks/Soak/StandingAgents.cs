using Pico.Benchmarks.Processes;

namespace Pico.Benchmarks.Soak;

/// <summary>
/// The agents that are there all year. The customer <c>acme</c> serves the workers, <c>bolt</c> serves the jobs, and <c>cyan</c> restarts every day.
/// The agent <c>shop</c> has no record, but a token that is renewed.
/// </summary>
internal sealed class StandingAgents(SoakContext context, SoakCluster cluster, CustomerRecords records)
{
    /// <summary>The workers' endpoints: PostgreSQL, an echo service, and a database that hangs.</summary>
    public const string Database = "acme-db", Echo = "acme-echo", Hung = "acme-hung";

    /// <summary>The customer of the jobs, and its endpoints.</summary>
    public const string JobCustomer = "bolt", JobWeb = "bolt-web", JobEcho = "bolt-echo", JobHung = "bolt-hung";

    /// <summary>The endpoints of the agent whose token is renewed.</summary>
    public const string RenewingWeb = "shop-web", RenewingEcho = "shop-echo";

    private const string RestartingEcho = "cyan-echo";
    private const string TokenName = "shop.token";
    private const int RestartsPerCrash = 30;

    /// <summary>Rolls come so fast that an agent takes its short-lived tunnels for failures. It would wait longer and longer for each.</summary>
    private static readonly string[] NoBackoff = ["--reconnect.max-delay", "250ms"];

    private readonly SoakProgram _acme = context.Own(new SoakProgram(context, "agent-acme"));
    private readonly SoakProgram _bolt = context.Own(new SoakProgram(context, "agent-bolt"));
    private readonly SoakProgram _cyan = context.Own(new SoakProgram(context, "agent-cyan"));
    private readonly SoakProgram _shop = context.Own(new SoakProgram(context, "agent-shop"));
    private readonly Dictionary<SoakProgram, string> _addresses = [];

    /// <summary>The endpoints of all of them.</summary>
    public static IReadOnlyList<string> Endpoints { get; } = [Database, Echo, Hung, JobWeb, JobEcho, JobHung, RenewingWeb, RenewingEcho, RestartingEcho];

    /// <summary>The agents that never restart.</summary>
    public IEnumerable<SoakProgram> Lasting => _addresses.Keys;

    /// <summary>Invites the customers.</summary>
    public async Task InviteAsync(SoakServices services)
    {
        await records.InviteAsync("acme", $"db/{services.Database}", $"echo/{services.Echo}", $"hung/{services.Hung}");
        await records.InviteAsync(JobCustomer, $"web/{services.Web}", $"echo/{services.Echo}", $"hung/{services.Hung}");
        await records.InviteAsync("cyan", $"echo/{services.Echo}");
        records.Publish();
    }

    /// <summary>Starts the agents, and waits until each node has a route to each endpoint.</summary>
    public async Task StartAsync(SoakServices services)
    {
        await records.StartAgentAsync(_acme, "acme", TakeOptions(_acme));
        await records.StartAgentAsync(_bolt, JobCustomer, TakeOptions(_bolt));
        await records.StartAgentAsync(_cyan, "cyan", NoBackoff);
        string[] arguments =
        [
            "agent", $"{RenewingWeb}/{services.Web}", $"{RenewingEcho}/{services.Echo}", "--name", "shop", "--token-file", WriteToken(TokenSigner.Lasting),
            "--server", $"wss://{cluster.Balancer.ForAgents}", "--server-tls.ca-file", cluster.AuthorityFile, "--http-proxy", "none",
            .. TakeOptions(_shop),
        ];
        await _shop.StartAsync(arguments, "Registered ");
        await context.RunTogetherAsync(cluster.Nodes.Select(node => context.PollAsync(async () =>
        {
            var count = MetricsPage.Sum(await node.ReadAsync("/metrics"), "pico_endpoints");
            return count == Endpoints.Count ? null : $"{node.Program.Name} has {count} of {Endpoints.Count} endpoints.";
        })));
    }

    /// <summary>The metrics of one of <see cref="Lasting"/>.</summary>
    public Task<string> ReadMetricsAsync(SoakProgram agent) => cluster.Http.GetStringAsync($"http://{_addresses[agent]}/metrics", context.Stopping);

    /// <summary>How many tunnels <c>shop</c> has opened. Only rolls and crashes add to that, since its tunnels adopt each new token.</summary>
    public async Task<double?> CountRenewedTunnelsAsync() => MetricsPage.Sum(await ReadMetricsAsync(_shop), "pico_agent_tunnels_opened_total");

    /// <summary>Gives <c>shop</c> so many tokens, each once it has tried the previous one at a node and put it in use.</summary>
    public async Task RenewAsync(int count)
    {
        for (var left = count; left > 0; left--)
        {
            var taken = _shop.WaitForLineAsync("has a new token");
            WriteToken(left == 1 ? TokenSigner.Lasting : TokenSigner.Brief);
            _shop.Reload();
            // The pause spreads the tokens over the period, since a tunnel adopts at most one a second.
            await Task.WhenAll(taken, context.DelayAsync(TimeSpan.FromMilliseconds(150)));
        }
    }

    /// <summary>Restarts the agent of <c>cyan</c>, now and then by a crash, and uses it.</summary>
    public async Task RestartAsync(int number, SoakSidecar sidecar)
    {
        await (number % RestartsPerCrash == 0 ? _cyan.KillAsync() : _cyan.StopAsync());
        await records.StartAgentAsync(_cyan, "cyan", NoBackoff);
        using var connection = await sidecar.OpenAsync(RestartingEcho);
        await context.RunStepAsync($"The close of a connection to {RestartingEcho}", connection.CloseAsync);
    }

    private string[] TakeOptions(SoakProgram agent) => [.. NoBackoff, "--bind-addr", _addresses[agent] = $"127.0.0.1:{Ports.Free()}"];

    private string WriteToken(TimeSpan lifetime) => context.Write(TokenName, cluster.AgentTokens.Mint("shop", [RenewingWeb, RenewingEcho], lifetime));
}
