using System.Collections.Concurrent;
using System.Net.Sockets;
using System.Text.Json.Nodes;
using Pico.Agent;
using Pico.Agent.Dialing;
using Pico.Agent.Tunnels;
using Pico.Server.Auth.Revocation;
using Pico.Server.Hosting;
using Pico.Server.Tunnels;
using Pico.Server.Upstreams;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Auth;
using Pico.Tests.Fixtures.Server;
using static Pico.Tests.Fixtures.Server.PortClients;

namespace Pico.Tests.Server.Auth.Renewing;

/// <summary>
/// A real agent of the PicoWorkloadCluster <c>store</c>, which serves <c>db</c> at a real server behind a balancer.
/// The date stands still, and a token's trial tries again only when the test says so.
/// </summary>
internal sealed class RotationScene : IAsyncDisposable
{
    private readonly TempFolder _folder = new();
    private readonly Fixtures.Agent.TestService _service = new() { Serve = Fixtures.Agent.TestService.EchoAsync };
    private readonly TestClock _trialClock = new();
    private readonly TimeProvider _clock;
    private RunningAgent? _agent;

    private RotationScene() => _clock = new SceneClock(this);

    public ClusterSigner Signer { get; } = new();

    public TestClusters Clusters { get; } = new();

    public HeldDate Date { get; } = new();

    public RecordingLogger Log { get; } = new();

    public RevokedFeed Revoked { get; private set; } = null!;

    public TestServer Server { get; private set; } = null!;

    public TcpRelay Balancer { get; private set; } = null!;

    /// <summary>The pauses that the server has put before renewals. The scene skips them.</summary>
    public ConcurrentQueue<TimeSpan> RenewalPauses { get; } = [];

    public TunnelRecord[] Tunnels => [.. Server.Get<AgentTunnels>().All.OrderBy(tunnel => tunnel.Number)];

    /// <summary>How many tokens that were offered on a tunnel the server has found invalid.</summary>
    public int InvalidOffers => Log.Messages.Count(line => line.Message.StartsWith("Refused the new credential", StringComparison.Ordinal));

    private TunnelSession[] Sessions => _agent!.Agent.Tunnels.Sessions;

    public static async Task<RotationScene> StartAsync(Action<ServerOptions>? configure = null)
    {
        var scene = new RotationScene();
        scene.Trust(scene.Signer);
        scene.Server = await TestServer.StartAsync(scene.Configure + configure, scene.Log, scene._clock);
        scene.Balancer = new(scene.Server.Server.UpstreamAddress, TcpRelay.Secluded);
        return scene;
    }

    /// <summary>Gives the cluster exactly these keys.</summary>
    public void Trust(params ClusterSigner[] keys) => Clusters.Apply("store", SpecWith(keys));

    public void Suspend()
    {
        var spec = SpecWith([Signer]);
        spec["suspended"] = true;
        Clusters.Apply("store", spec);
    }

    /// <summary>A token of the agent's pod, for an hour.</summary>
    public string Token(ClusterSigner? signer = null, Action<JsonObject>? change = null) => (signer ?? Signer).Sign(Date.GetUtcNow(), change);

    /// <summary>Starts the agent with one tunnel, and opens a client's connection through it.</summary>
    public async Task<NetworkStream> ConnectAsync(Action<AgentOptions>? configure = null)
    {
        var options = new AgentOptions
        {
            Name = "web-1",
            Servers = [Balancer.Url],
            Endpoints = [_service.Spec("db")],
            Connections = 1,
            TokenFile = _folder.Write("token", Token()),
            GracePeriod = TimeSpan.Zero,
        };
        configure?.Invoke(options);
        _agent = new(options, Log, _clock);
        await Eventually.TrueAsync(() => Sessions.Count(session => session.Registrar.Accepted.Count == 1) == options.Connections);
        var client = await Fixtures.Server.PortClients.ConnectAsync((await Server.PortAsync("db")).Port);
        await client.EchoAsync();
        return client;
    }

    /// <summary>Replaces the token, and waits until all tunnels have adopted it.</summary>
    public async Task RenewAsync(string token)
    {
        await WriteAsync(token);
        await WhenAdoptedAsync(token);
    }

    /// <summary>Replaces the token, and waits until the first attempt of its trial has failed.</summary>
    public async Task FailToRenewAsync(string token)
    {
        var failed = _trialClock.WhenNextTimerAsync(typeof(TokenTrial));
        await WriteAsync(token);
        await failed;
    }

    /// <summary>Lets the trial try again, and waits until that has failed too. Returns the pause before the attempt.</summary>
    public async Task<TimeSpan> FailAgainAsync()
    {
        var failed = _trialClock.WhenNextTimerAsync(typeof(TokenTrial));
        var pause = await RetryAsync();
        await failed;
        return pause;
    }

    /// <summary>Lets the trial try again. Returns the pause before the attempt.</summary>
    public Task<TimeSpan> RetryAsync() => _trialClock.ElapseAsync(typeof(TokenTrial));

    public Task WhenAdoptedAsync(string token) =>
        Eventually.TrueAsync(() => Sessions is [_, ..] all && Array.TrueForAll(all, session => session.Credential.Current.Token == token));

    public Task LoggedAsync(string part) => Log.WaitForAsync(part, TimeSpan.FromMinutes(1));

    public async Task StopAgentAsync()
    {
        if (Interlocked.Exchange(ref _agent, null) is { } agent)
            await agent.DisposeAsync();
    }

    public async ValueTask DisposeAsync()
    {
        await StopAgentAsync();
        Balancer.Dispose();
        await Server.DisposeAsync();
        _service.Dispose();
        _folder.Dispose();
        Log.Dispose();
        Assert.DoesNotMatch("eyJ|Internal error", $"{Log}");
    }

    private static JsonObject SpecWith(ClusterSigner[] keys) => new()
    {
        ["jwks"] = ClusterSigner.SetOf([.. keys.Select(key => key.CreateJwk())]),
        ["namespaces"] = new JsonObject { ["shop"] = new JsonArray("db") },
    };

    // Reading spares the test the wait for the agent's next poll.
    private async Task WriteAsync(string token)
    {
        File.Move(_folder.Write("token.new", token), _folder.File("token"), overwrite: true);
        await _agent!.Agent.Tunnels.Dialer.ReadCredentialAsync(Stop);
    }

    private void Configure(ServerOptions options)
    {
        Revoked = options.Upstream.Auth.RevokedFeed;
        Revoked.Set("");
        options.Proxy.Ports = [Port("db")];
        options.GracePeriod = TimeSpan.FromSeconds(1);
        options.Upstream.Auth.Secret = TokenMint.Secret;
        options.Upstream.Auth.WorkloadClusterSource = Clusters;
    }

    private sealed class SceneClock(RotationScene scene) : DelegatingClock
    {
        private static readonly TimerOwner RenewalPause = new(typeof(TunnelAccess), "RenewAsync");

        public override DateTimeOffset GetUtcNow() => scene.Date.GetUtcNow();

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            var owner = TimerOwner.Find(callback);
            if (owner.Type == typeof(TokenTrial))
                return scene._trialClock.CreateTimer(callback, state, dueTime, period);
            if (RenewalPause.Includes(owner))
                scene.RenewalPauses.Enqueue(dueTime);
            var isSkipped = state is Task && (RenewalPause.Includes(owner) || owner.Type == typeof(TunnelExpiry) || owner.Type == typeof(TunnelSession));
            return base.CreateTimer(callback, state, isSkipped ? TimeSpan.FromMilliseconds(1) : dueTime, period);
        }
    }
}
