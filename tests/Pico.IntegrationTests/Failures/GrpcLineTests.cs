using System.Collections.Concurrent;
using System.Net;
using Grpc.Core;
using Grpc.Net.Client;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Pico.IntegrationTests.Cluster;
using Pico.IntegrationTests.Fixtures;
using Pico.IntegrationTests.MixedVersions;
using Pico.IntegrationTests.Peers;

namespace Pico.IntegrationTests.Failures;

/// <summary>gRPC calls while the line to their only agent is dead or full.</summary>
[Slow(OnlyWaits = true)]
public sealed class GrpcLineTests
{
    private readonly ConcurrentQueue<string> _connections = new(); // of each call that the service has received
    private int _received;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    private static CallOptions Options => new([new("x-pico-endpoint", "rpc")], cancellationToken: Cancel);

    [Theory(Timeout = 300_000)]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Outage_OfAMinute_FailsNewCallsUnsent_AndKeepsOpenStreams(bool isRelayed)
    {
        await using var service = await StartServiceAsync();
        await using var cluster = isRelayed ? await ClusterProcesses.StartAsync() : null;
        await using var alone = isRelayed ? null : await ServerProcess.StartAsync();
        using var line = new TcpRelay(IPEndPoint.Parse((alone ?? cluster!.Nodes[0]).Upstream.Authority));
        await using var agent = await AgentProcess.StartAsync(line.Url, $"rpc/h2c://127.0.0.1:{service.Port}", "--connections", "1");
        var server = alone ?? cluster!.Nodes[1];
        using var channel = Connect(server);
        var client = new Interop.InteropClient(channel);
        await Eventually.TrueAsync(async () => await EchoAsync(client) == StatusCode.OK);
        using var chat = client.Chat(Options);
        await ChatAsync(chat);
        var received = _received;

        var outage = InterruptAsync(line, TimeSpan.FromMinutes(1));
        var chatting = ChatAsync(chat);
        await WhenSilentAsync(server);
        await AssertFiftyFailInTimeAsync(client);
        await outage;

        await chatting;
        Assert.Equal(StatusCode.OK, await EchoAsync(client));
        Assert.Equal(received + 1, _received);
    }

    [Theory(Timeout = 300_000)]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public async Task Outage_OfAnIdleTunnel_FailsNewCallsUnsent(bool hasPooledConnection, bool isRelayed)
    {
        await using var service = await StartServiceAsync();
        await using var cluster = isRelayed ? await ClusterProcesses.StartAsync() : null;
        await using var alone = isRelayed ? null : await ServerProcess.StartAsync();
        var server = alone ?? cluster!.Nodes[1];
        using var line = new TcpRelay(IPEndPoint.Parse((alone ?? cluster!.Nodes[0]).Upstream.Authority));
        await using var agent = await AgentProcess.StartAsync(line.Url, $"rpc/h2c://127.0.0.1:{service.Port}");
        using var channel = Connect(server);
        var client = new Interop.InteropClient(channel);
        if (hasPooledConnection)
            await Eventually.TrueAsync(async () => await EchoAsync(client) == StatusCode.OK);
        var received = _received;

        var outage = InterruptAsync(line, TimeSpan.FromSeconds(30));
        await Task.Delay(TimeSpan.FromSeconds(hasPooledConnection ? 10 : 0), TimeProvider.System, Cancel); // the agent misses a probe
        await AssertFiftyFailInTimeAsync(client);
        await outage;

        Assert.Equal(StatusCode.OK, await EchoAsync(client));
        Assert.Equal(received + 1, _received);
    }

    [Theory(Timeout = 900_000)]
    [InlineData("")]
    [InlineData("agent")]
    [InlineData("agent's server")]
    [InlineData("client's server")]
    public async Task RelayedCall_AfterAPause_KeepsItsConnection(string oldPeer)
    {
        var old = await ReleasedPrograms.GetAsync();
        Surroundings Of(string peer) => peer == oldPeer ? old : Surroundings.Here;
        await using var service = await StartServiceAsync();
        Surroundings[] places = [Of("agent's server"), Of("client's server"), Surroundings.Here];
        await using var cluster = await ClusterProcesses.StartAsync([.. places.Select((place, i) => place with { Host = $"127.0.0.{i + 1}" })]);
        await using var agent = AgentProcess.Launch(cluster.Nodes[0].Upstream, $"rpc/h2c://127.0.0.1:{service.Port}", Of("agent"), "--connections", "1");
        using var channel = Connect(cluster.Nodes[1]);
        var client = new Interop.InteropClient(channel);
        await Eventually.TrueAsync(async () => await EchoAsync(client) == StatusCode.OK);

        await Task.Delay(TimeSpan.FromSeconds(8), TimeProvider.System, Cancel);

        Assert.Equal(StatusCode.OK, await EchoAsync(client));
        Assert.Single(_connections.Distinct());
    }

    [Theory(Timeout = 300_000)]
    [InlineData("10s")]
    [InlineData("0s")]
    public async Task Outage_OfFiveSeconds_FailsNoCall(string connectTimeout)
    {
        await using var service = await StartServiceAsync();
        await using var server = await ServerProcess.StartAsync("--proxy.connect-timeout", connectTimeout);
        using var line = new TcpRelay(IPEndPoint.Parse(server.Upstream.Authority));
        await using var agent = await AgentProcess.StartAsync(line.Url, $"rpc/h2c://127.0.0.1:{service.Port}");
        using var channel = Connect(server);
        var client = new Interop.InteropClient(channel);
        Assert.Equal(StatusCode.OK, await EchoAsync(client));

        await AssertCallsSucceedDuringAsync(InterruptAsync(line, TimeSpan.FromSeconds(5)), client);
    }

    [Fact(Timeout = 300_000)]
    public async Task Refusal_BesideASilentAgent_IsReportedWithoutWaitingForThatAgent()
    {
        await using var server = await ServerProcess.StartAsync("--proxy.connect-timeout", "0s");
        using var line = new TcpRelay(IPEndPoint.Parse(server.Upstream.Authority));
        var endpoint = $"rpc/h2c://127.0.0.1:{Ports.Free()}";
        await using var silent = await AgentProcess.StartAsync(line.Url, endpoint);
        await using var refusing = await AgentProcess.StartAsync(server.Upstream, endpoint);
        using var channel = Connect(server);
        line.Target = null;
        line.Hold();

        var code = await EchoAsync(new(channel)).WaitAsync(TimeSpan.FromSeconds(25), TimeProvider.System, Cancel);

        Assert.Equal(StatusCode.Unavailable, code);
    }

    [Fact(Timeout = 300_000)]
    public async Task Upload_ThatFillsASlowLine_FailsNoCall()
    {
        await using var service = await StartServiceAsync();
        await using var server = await ServerProcess.StartAsync();
        await using var line = new TcpRelay(server.Upstream.Port) { Path = new(TimeSpan.FromMilliseconds(80), BitsPerSecond: 1_000_000) };
        await using var agent = await AgentProcess.StartAsync(new($"ws://127.0.0.1:{line.Port}"), $"rpc/h2c://127.0.0.1:{service.Port}", "--connections", "1");
        using var channel = Connect(server);
        var client = new Interop.InteropClient(channel);

        // This fills each direction for 16 s, which exceeds the connect time-out.
        using var upload = client.EchoAsync(new() { Value = new('x', 2_000_000) }, Options);

        await AssertCallsSucceedDuringAsync(upload.ResponseAsync, client);
    }

    private static async Task AssertFiftyFailInTimeAsync(Interop.InteropClient client)
    {
        var began = TimeProvider.System.GetTimestamp();
        var calls = Task.WhenAll(Enumerable.Range(0, 50).Select(_ => EchoAsync(client)));
        Assert.All(await calls.WaitAsync(TimeSpan.FromSeconds(19), TimeProvider.System, Cancel), code => Assert.Equal(StatusCode.Unavailable, code));
        TestContext.Current.TestOutputHelper!.WriteLine($"All calls had failed after {TimeProvider.System.GetElapsedTime(began)}.");
    }

    private static async Task AssertCallsSucceedDuringAsync(Task trouble, Interop.InteropClient client)
    {
        var calls = new List<Task<StatusCode>>();
        using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(250), TimeProvider.System);
        while (!trouble.IsCompleted && await pace.WaitForNextTickAsync(Cancel))
            calls.Add(EchoAsync(client));
        await trouble;
        Assert.Equal([StatusCode.OK], (await Task.WhenAll(calls)).Distinct());
    }

    private static async Task InterruptAsync(TcpRelay line, TimeSpan duration)
    {
        var target = line.Target;
        line.Target = null;
        line.Hold();
        await Task.Delay(duration, TimeProvider.System, Cancel);
        line.Target = target;
        line.Release();
    }

    private static async Task WhenSilentAsync(ServerProcess server)
    {
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        var page = new Uri(server.Admin, "/status/endpoints/rpc");
        await Eventually.TrueAsync(async () => (await http.GetStringAsync(page, Cancel)).Contains("not responding", StringComparison.Ordinal));
    }

    private static async Task ChatAsync(AsyncDuplexStreamingCall<Text, Text> chat)
    {
        await chat.RequestStream.WriteAsync(new() { Value = "hello" }, Cancel);
        Assert.True(await chat.ResponseStream.MoveNext(Cancel));
    }

    private static async Task<StatusCode> EchoAsync(Interop.InteropClient client)
    {
        using var call = client.EchoAsync(new() { Value = "hello" }, Options);
        try
        {
            await call;
            return StatusCode.OK;
        }
        catch (RpcException e)
        {
            return e.StatusCode;
        }
    }

    private static GrpcChannel Connect(ServerProcess server) =>
        GrpcChannel.ForAddress(server.Proxy, new() { HttpHandler = new SocketsHttpHandler { UseProxy = false }, DisposeHttpClient = true });

    private Task<WebService> StartServiceAsync() => WebService.StartAsync(
        app =>
        {
            app.Use((context, next) =>
            {
                Interlocked.Increment(ref _received);
                _connections.Enqueue(context.Connection.Id);
                return next(context);
            });
            app.MapGrpcService<InteropService>();
        },
        HttpProtocols.Http2,
        services => services.AddGrpc());
}
