using System.Threading.Channels;
using Grpc.Core;
using Grpc.Net.Client;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Pico.IntegrationTests.Cluster;
using Pico.IntegrationTests.Fixtures;
using Pico.IntegrationTests.Peers;

namespace Pico.IntegrationTests.Failures;

/// <summary>The clients of an ASP.NET Core gRPC service share its connections, and do not harm each other.</summary>
[Slow]
public sealed class GrpcNeighborTests : IAsyncDisposable
{
    private const string Hang = "hang";

    private readonly DisposableStack _parts = new();
    private readonly List<GrpcChannel> _channels = [];
    private readonly BusyService _service = new();
    private Uri _proxy = null!;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    private static CallOptions Options => new([new("x-pico-endpoint", "rpc")], cancellationToken: Cancel);

    [Theory(Timeout = 300_000)]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Imports_ThatTheServiceDoesNotRead_StallNoOtherCall_AndArriveWhole(bool isRelayed)
    {
        const int Records = 200;
        await StartAsync(isRelayed);
        var bystander = Connect();
        var shared = await EchoAsync(bystander);

        Task<string>[] imports = [.. Enumerable.Range(0, 3).Select(_ => ImportAsync(Connect(), Records))];
        await _service.WhenArrivedAsync(imports.Length);

        // Until the imports have waited for a while, they look like healthy uploads.
        await Eventually.TrueAsync("calls avoid the imports", TimeSpan.FromSeconds(35), async _ => await TryEchoAsync(bystander) is { } id && id != shared);
        for (var i = 0; i < 20; i++)
            await EchoAsync(bystander);
        Assert.DoesNotContain(imports, import => import.IsCompleted);
        _service.Resume();
        Assert.All(await Task.WhenAll(imports), count => Assert.Equal($"{Records}", count));
    }

    [Theory(Timeout = 300_000)]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Calls_ThatAreAbandonedWhileTheServiceHangs_CutNoOtherCall(bool isRelayed)
    {
        await StartAsync(isRelayed);
        var bystander = Connect();
        using var chat = bystander.Chat(Options);
        await ChatAsync(chat);
        Interop.InteropClient[] impatient = [.. Enumerable.Range(0, 40).Select(_ => Connect())];

        // Kestrel ends a connection on which it works on more than 200 calls.
        for (var round = 0; round < 10; round++)
        {
            var calls = Array.ConvertAll(impatient, client => client.EchoAsync(new() { Value = Hang }, Options));
            await Task.WhenAny([_service.WhenArrivedAsync(calls.Length), .. calls.Select(call => call.ResponseAsync)]).Unwrap();
            Array.ForEach(calls, call => call.Dispose());

            await EchoAsync(bystander);
            await ChatAsync(chat);
        }
    }

    public async ValueTask DisposeAsync()
    {
        _service.Resume();
        _channels.ForEach(channel => channel.Dispose());
        await _parts.DisposeAsync();
    }

    private static async Task<string> EchoAsync(Interop.InteropClient client) => (await client.EchoAsync(new(), Options)).Value;

    private static async Task<string?> TryEchoAsync(Interop.InteropClient client)
    {
        try
        {
            return (await client.EchoAsync(new(), Options.WithDeadline(TimeProvider.System.GetUtcNow().UtcDateTime.AddSeconds(2)))).Value;
        }
        catch (RpcException e) when (e.StatusCode == StatusCode.DeadlineExceeded)
        {
            return null;
        }
    }

    private static async Task<string> ImportAsync(Interop.InteropClient client, int records)
    {
        using var call = client.Join(Options);
        var record = new Text { Value = new('r', 16 * 1024) };
        for (var i = 0; i < records; i++)
            await call.RequestStream.WriteAsync(record, Cancel);
        await call.RequestStream.CompleteAsync();
        return (await call).Value;
    }

    private static async Task ChatAsync(AsyncDuplexStreamingCall<Text, Text> chat)
    {
        await chat.RequestStream.WriteAsync(new() { Value = "hello" }, Cancel);
        Assert.True(await chat.ResponseStream.MoveNext(Cancel));
    }

    private async Task StartAsync(bool isRelayed)
    {
        var service = _parts.Add(await WebService.StartAsync(
            app => app.MapGrpcService<BusyService>(), HttpProtocols.Http2, services => services.AddSingleton(_service).AddGrpc()));
        IReadOnlyList<ServerProcess> servers = isRelayed
            ? _parts.Add(await ClusterProcesses.StartAsync()).Nodes
            : [_parts.Add(await ServerProcess.StartAsync())];
        _parts.Add(await AgentProcess.StartAsync(servers[0].Upstream, $"rpc/h2c://127.0.0.1:{service.Port}", "--connections", "1"));
        await ServerProcess.WaitUntilKnownAsync(servers, "rpc");
        _proxy = servers[^1].Proxy;
    }

    /// <summary>A client with a connection of its own.</summary>
    private Interop.InteropClient Connect()
    {
        _channels.Add(GrpcChannel.ForAddress(_proxy, new() { HttpHandler = new SocketsHttpHandler { UseProxy = false }, DisposeHttpClient = true }));
        return new(_channels[^1]);
    }

    /// <summary>Its imports and hanging calls wait for <see cref="Resume"/>, and ignore cancellation. An echo names its connection.</summary>
    private sealed class BusyService : Interop.InteropBase
    {
        private readonly TaskCompletionSource _resumed = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private readonly Channel<string> _arrived = Channel.CreateUnbounded<string>();

        public void Resume() => _resumed.TrySetResult();

        public async Task WhenArrivedAsync(int calls)
        {
            for (var i = 0; i < calls; i++)
                await _arrived.Reader.ReadAsync(Cancel);
        }

        public override async Task<Text> Echo(Text request, ServerCallContext context)
        {
            if (request.Value == Hang)
                await HangAsync(context);
            return new() { Value = context.GetHttpContext().Connection.Id };
        }

        public override async Task<Text> Join(IAsyncStreamReader<Text> requestStream, ServerCallContext context)
        {
            await HangAsync(context);
            return new() { Value = $"{await requestStream.ReadAllAsync(context.CancellationToken).CountAsync(context.CancellationToken)}" };
        }

        public override async Task Chat(IAsyncStreamReader<Text> requestStream, IServerStreamWriter<Text> responseStream, ServerCallContext context)
        {
            await foreach (var text in requestStream.ReadAllAsync(context.CancellationToken))
                await responseStream.WriteAsync(text, context.CancellationToken);
        }

        private Task HangAsync(ServerCallContext context)
        {
            _arrived.Writer.TryWrite(context.Method);
            return _resumed.Task;
        }
    }
}
