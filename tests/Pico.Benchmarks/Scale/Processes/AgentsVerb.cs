using System.CommandLine;
using System.Globalization;
using Microsoft.Extensions.Logging.Abstractions;
using Pico.Agent;
using Pico.Agent.Endpoints;
using Pico.Benchmarks.Scale.Roll;

namespace Pico.Benchmarks.Scale.Processes;

/// <summary>
/// The hidden verb behind many agents: so many whole ones in one process, as the library makes them, each with one endpoint. It says <c>ready N</c> as they become
/// ready, and runs until it is ended.
/// </summary>
internal static class AgentsVerb
{
    private const string Name = "agents";
    private const string Said = "ready ";

    /// <summary>Real agents have a machine each. Here more handshakes at once would starve one another until they time out.</summary>
    private const int MaxConnecting = 50;

    private static readonly TimeSpan Pace = TimeSpan.FromMilliseconds(100);

    /// <summary>The threads of <c>pico-agent</c> do not spin. Here they would take the server's cores.</summary>
    private static readonly Dictionary<string, string> AsTheProgram = new() { ["DOTNET_ThreadPool_UnfairSemaphoreSpinLimit"] = "0" };

    public static Command Create()
    {
        var servers = new Argument<string>("servers");
        var service = new Argument<string>("service");
        var first = new Argument<int>("first");
        var count = new Argument<int>("count");
        var tunnels = new Argument<int>("tunnels");
        var endpoints = new Argument<int>("endpoints");
        var perSecond = new Argument<int>("per-second");
        var credentials = new Argument<string>("credentials");
        var customers = new Argument<bool>("customers");
        var command = new Command(Name, "Many agents in one process.") { servers, service, first, count, tunnels, endpoints, perSecond, credentials, customers };
        command.Hidden = true;
        command.SetAction((parsed, cancellation) => RunAsync(
            new(parsed.GetValue(servers)!.Split(','), parsed.GetValue(service)!, parsed.GetValue(count), parsed.GetValue(tunnels), parsed.GetValue(endpoints))
            {
                AreCustomers = parsed.GetValue(customers),
            },
            parsed.GetValue(first), parsed.GetValue(perSecond), new Credentials(parsed.GetValue(credentials)!), cancellation));
        return command;
    }

    /// <summary>The endpoint of a number.</summary>
    public static string EndpointId(int number) => "scale-" + number.ToString("D6", CultureInfo.InvariantCulture);

    /// <summary>The TCP endpoint of the agent with that number, if it has one.</summary>
    public static string DatabaseId(int number) => "db-" + number.ToString("D6", CultureInfo.InvariantCulture);

    /// <summary>Starts such a process.</summary>
    /// <param name="herd">What it is to do.</param>
    /// <param name="first">The number of its first endpoint; the others follow.</param>
    /// <param name="count">How many agents.</param>
    /// <param name="perSecond">How many agents are begun in a second.</param>
    /// <param name="onReady">Told how many are ready, when more are.</param>
    /// <param name="context">The clock and the credentials.</param>
    public static BackgroundProcess Start(HerdPlan herd, int first, int count, int perSecond, Action<int> onReady, ScaleContext context)
    {
        string Text(int number) => number.ToString(CultureInfo.InvariantCulture);
        return BackgroundProcess.StartDaemon(
            $"agents from {first}",
            [Workspace.ThisProgram, Name, string.Join(',', herd.Servers), herd.Service, Text(first), Text(count), Text(herd.Tunnels),
                Text(herd.EndpointsPerAgent), Text(perSecond), context.Workspace.Credentials.Folder, $"{herd.AreCustomers}"], AsTheProgram,
            onLine: line =>
            {
                if (line.StartsWith(Said, StringComparison.Ordinal))
                    onReady(int.Parse(line[Said.Length..], CultureInfo.InvariantCulture));
            });
    }

    private static async Task<int> RunAsync(HerdPlan plan, int first, int perSecond, Credentials credentials, CancellationToken cancellation)
    {
        var ready = 0;
        using var pace = new PeriodicTimer(Pace, TimeProvider.System);
        var running = new List<Task>(plan.Agents);
        for (var said = 0; !cancellation.IsCancellationRequested;)
        {
            var most = Math.Min(plan.Agents, Volatile.Read(ref ready) + MaxConnecting);
            for (var i = 0; i < Math.Max(1, perSecond * Pace.TotalSeconds) && running.Count < most; i++)
                running.Add(ServeAsync(first + (running.Count * plan.EndpointsPerAgent)));
            await pace.WaitForNextTickAsync(cancellation);
            if (Volatile.Read(ref ready) is var now && now != said)
                Console.WriteLine(Said + (said = now).ToString(CultureInfo.InvariantCulture));
        }

        return 0;

        async Task ServeAsync(int from)
        {
            var options = Options(plan, from, credentials);
            await using var agent = new PicoAgent(options, NullLoggerFactory.Instance, TimeProvider.System);
            var serving = agent.RunAsync(cancellation);
            await agent.WhenReady;
            Interlocked.Increment(ref ready);
            await serving;
        }
    }

    private static AgentOptions Options(HerdPlan plan, int first, Credentials credentials) => new()
    {
        Servers = [.. plan.Servers.Select(server => new Uri(server))],
        Endpoints = EndpointSpecParser.Parse(
            Enumerable.Range(first, plan.EndpointsPerAgent)
                .Select(number => plan.AreCustomers ? CustomerFiles.EndpointId(number) : EndpointId(number))
                .Select(id => $"{id}/{plan.Service}"),
            new List<string>()),
        ServerTls = new TlsSettings { CaFile = credentials.Certificate },
        Token = File.ReadAllText(plan.AreCustomers ? CustomerFiles.SecretPath(credentials.Folder, first) : credentials.Token),
        Name = EndpointId(first),
        Connections = plan.Tunnels,
        GracePeriod = TimeSpan.Zero,
    };
}
