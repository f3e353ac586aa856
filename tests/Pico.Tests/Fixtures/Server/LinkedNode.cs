using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Pico.Gossip;
using Pico.Model;
using Pico.Model.Catalog;
using Pico.Server.Cluster;
using Pico.Server.Cluster.Asking;
using Pico.Server.Cluster.Links;
using Pico.Server.Cluster.Members;
using Pico.Server.Cluster.Routes;
using Pico.Server.Hosting;
using Pico.Server.Limits.Memory;
using Pico.Server.Node;
using Pico.Server.Observing;
using Pico.Server.Relays;
using Pico.Server.Tunnels;
using Pico.Server.Upstreams;
using Pico.Server.Upstreams.Opening;
using Pico.Server.Upstreams.Pooling;
using Pico.Tests.Fixtures.Tunnel;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;

namespace Pico.Tests.Fixtures.Server;

/// <summary>The links, routes and relay of one node on loopback; whom it knows is said by the test, in place of the gossip.</summary>
internal sealed class LinkedNode : IAsyncDisposable
{
    private readonly ServiceProvider _services;
    private readonly List<TunnelPair> _agents = [];

    public LinkedNode(
        string id, string zone = "", IPeerAnswers? answers = null, INodeDiscovery? discovery = null, TimeProvider? time = null, IPEndPoint? advertised = null,
        ILoggerFactory? loggers = null, IEndpointClaims? claims = null, Action<ServerOptions>? configure = null)
    {
        var options = new ServerOptions { NodeId = id };
        options.Cluster.Join = ["127.0.0.1"];
        options.Cluster.Zone = zone;
        options.Cluster.Discovery = discovery;
        options.Upstream.Auth.ClaimSource = claims;
        configure?.Invoke(options);
        _services = new ServiceCollection()
            .AddSingleton(options)
            .AddSingleton(options.Proxy)
            .AddSingleton(options.Upstream)
            .AddSingleton(time ?? PacedClock.Shared)
            .AddSingleton(loggers ?? NullLoggerFactory.Instance)
            .AddLogging()
            .AddMetrics()
            .AddSingleton(TestMetrics.Create())
            .AddSingleton(options.CreateIdentity())
            .AddSingleton<NodeLifecycle>()
            .AddSingleton(new MemoryLedger(MemoryPlan.OfProcess))
            .AddSingleton(TestParts.Gates(options.Auth, time))
            .AddUpstreams(options.Upstream, options.Proxy.Defaults with { RestartWait = TimeSpan.Zero })
            .AddObserving(options.Tracing, options.Proxy.AccessLog)
            .AddTunnels(options.Upstream)
            .AddCluster(options.Cluster, options.JoinScope)
            .AddRelays()
            .AddSingleton(provider => TestLimits.Sites(provider.GetRequiredService<RouteTable>(), options.Proxy, time ?? PacedClock.Shared))
            .AddSingleton(answers ?? new NoAnswers())
            .BuildServiceProvider();
        Life = new NodeLife(id, 1);
        Address = Get<ClusterPort>().Bind(new IPEndPoint(IPAddress.Loopback, 0));
        Gossip = new GossipNode(
            new GossipOptions { Life = Life, Bind = new IPEndPoint(IPAddress.Loopback, Address.Port) }, Get<MemberObserver>(), PacedClock.Shared, NullLoggerFactory.Instance);
        Get<ClusterPort>().Start(Gossip);
        Member = new Member(Life, advertised ?? Address, new NoValues(), MemberState.Alive);
    }

    public NodeLife Life { get; }

    public Member Member { get; }

    public IPEndPoint Address { get; }

    public GossipNode Gossip { get; }

    public RouteTable Routes => Get<RouteTable>();

    public MemberObserver Observer => Get<MemberObserver>();

    public string Fingerprint => Get<LinkIdentity>().Fingerprint;

    public T Get<T>()
        where T : notnull => _services.GetRequiredService<T>();

    /// <summary>Tells this node of another.</summary>
    public void Meet(LinkedNode other, string? fingerprint = null, string zone = "", bool draining = false, string place = "", string software = "test")
    {
        if (!Get<PeerDirectory>().TryGet(other.Life, out _))
            Observer.OnMemberUp(other.Member);
        var facts = new NodeFacts(fingerprint ?? other.Fingerprint, software, zone, draining, "", null, place) { Ready = !draining };
        Observer.OnValueSet(other.Member, ".node"u8, facts.Encode());
    }

    /// <summary>Tells this node and another of one another.</summary>
    public void MeetEachOther(LinkedNode other)
    {
        Meet(other);
        other.Meet(this);
    }

    /// <summary>Tells this node what another has.</summary>
    public void Hear(LinkedNode other, string endpoint, EndpointProtocol protocol = EndpointProtocol.Tcp, int count = 1) => Hear(other, endpoint, new RouteValue(protocol, count));

    /// <inheritdoc cref="Hear(LinkedNode, string, EndpointProtocol, int)"/>
    public void Hear(LinkedNode other, string endpoint, RouteValue route) =>
        Observer.OnValueSet(other.Member, System.Text.Encoding.UTF8.GetBytes(endpoint), route.Encode());

    /// <summary>Has an agent register an endpoint here.</summary>
    public async Task<TestHandler> ServeAsync(string endpoint, Func<TunnelStream, Task>? serve = null, EndpointProtocol protocol = EndpointProtocol.Tcp)
    {
        var pair = await TunnelPair.CreateAsync();
        _agents.Add(pair);
        pair.ClientHandler.Serve = serve;
        Assert.Null(Routes.Add(new LocalUpstream(pair.Server, new Registration { Id = 1, EndpointId = endpoint, Protocol = protocol }, PacedClock.Shared)));
        return pair.ClientHandler;
    }

    /// <summary>Connects to an endpoint as a client's request would.</summary>
    public async Task<ConnectResult> ConnectAsync(string endpoint, IPEndPoint? client = null, bool reuse = false)
    {
        Assert.True(Routes.TryGet(endpoint, out var upstreams));
        return await Get<UpstreamConnector>().ConnectAsync(
            new(upstreams, default), reuse ? StreamReuse.Any : StreamReuse.None, client, trace: default, TestContext.Current.CancellationToken);
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var agent in _agents)
            await agent.DisposeAsync();
        await Gossip.DisposeAsync();
        await _services.DisposeAsync();
    }

    private sealed class NoAnswers : IPeerAnswers
    {
        public ValueTask<PeerAnswer> AnswerAsync(string question, CancellationToken cancellationToken) => throw new InvalidOperationException("Nobody asks.");
    }
}
