using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Microsoft.AspNetCore.Builder;
using Pico.Core.Customers;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Failures;

/// <summary>One customer's service hangs under HTTP/1.1 uploads, at a server with a heap of 128 MiB.</summary>
[Collection(nameof(Alone))]
public sealed class SiteMemoryTests : IAsyncDisposable
{
    private const int Size = 1024 * 1024;
    private const string Named = "hold less than big-web. Largest user: customer big, whose streams hold";
    private static readonly byte[] Body = new byte[Size];

    private readonly TempFolder _folder = new();
    private readonly DisposableStack _parts = new();
    private readonly ConcurrentBag<Socket> _sockets = [];
    private readonly TaskCompletionSource _mayRead = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly SemaphoreSlim _arrivals = new(0);
    private ServerProcess _server = null!;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Theory(Timeout = 300_000)]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Site_WhoseUploadsFillTheMemory_GetsNoNewOnes_WhileItsOtherEndpointAndItsNeighbourAreServed(bool isBehindHAProxy)
    {
        await StartAsync();
        var proxy = isBehindHAProxy ? await StartGatewayAsync() : _server.Proxy;
        List<Task<string>> uploads = [];

        while (!_server.Process.Log.Contains(Named, StringComparison.Ordinal))
        {
            Assert.InRange(uploads.Count, 0, 2500);
            uploads.AddRange(Enumerable.Range(0, 5).Select(_ => UploadAsync(proxy, Task.CompletedTask)));
            await Eventually.TrueAsync(() => _arrivals.CurrentCount + uploads.Count(upload => upload.IsCompleted) >= uploads.Count);
            await AssertNeighbourIsServedAsync(proxy);
        }

        await AssertNeighbourIsServedAsync(proxy);
        Assert.True(await IsServedAsync(proxy, "big-other"));
        var admitted = _arrivals.CurrentCount;
        _mayRead.SetResult();
        Assert.Equal(admitted, (await Task.WhenAll(uploads)).Count(answer => answer == "HTTP/1.1 204"));
        await Eventually.TrueAsync(async () => await UploadAsync(proxy, Task.CompletedTask) == "HTTP/1.1 204");
    }

    [Fact(Timeout = 300_000)]
    public async Task Site_WithSomeStalledUploads_IsNeitherRefusedNorNamed_WhileAnothersIdleConnectionsFillTheMemory()
    {
        await StartAsync();
        var never = new TaskCompletionSource().Task;
        List<Task<string>> uploads = [.. Enumerable.Range(0, 50).Select(_ => UploadAsync(_server.Proxy, Task.CompletedTask, "small-hung"))];
        await Eventually.TrueAsync(() => _arrivals.CurrentCount == uploads.Count);

        // An upload whose body never begins is an idle connection. A refused one does not notice that, so the log ends the wait.
        while (!HasReachedALimit())
        {
            Assert.InRange(uploads.Count, 0, 9000);
            uploads.AddRange(Enumerable.Range(0, 99).Select(_ => UploadAsync(_server.Proxy, never)));
            uploads.Add(UploadAsync(_server.Proxy, Task.CompletedTask, "small-hung"));
            await Eventually.TrueAsync(() => _arrivals.CurrentCount == uploads.Count || HasReachedALimit());
        }

        // The first refusal of a site is always logged.
        Assert.DoesNotContain("customer small, whose streams hold", _server.Process.Log, StringComparison.Ordinal);

        bool HasReachedALimit() => _server.Process.Log.Contains("was reached by", StringComparison.Ordinal);
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var socket in _sockets)
            socket.Dispose();
        await _parts.DisposeAsync();
        _arrivals.Dispose();
        _folder.Dispose();
        Assert.DoesNotContain(nameof(OutOfMemoryException), _server.Process.Log, StringComparison.Ordinal);
    }

    private static async Task<bool> IsServedAsync(Uri proxy, string endpoint) =>
        (await Curl.RunAsync(["-H", $"x-pico-endpoint: {endpoint}", $"{proxy}"])).Text.EndsWith("served", StringComparison.Ordinal);

    private static async Task AssertNeighbourIsServedAsync(Uri proxy) => Assert.True(await IsServedAsync(proxy, "small-web"));

    private async Task StartAsync()
    {
        var (big, small) = (CustomerSecret.Create(), CustomerSecret.Create());
        var records = _folder.Write("customers.yaml", RecordOf("big", big) + RecordOf("small", small));
        var heap = new Surroundings { Environment = new Dictionary<string, string> { ["DOTNET_GCHeapHardLimit"] = "8000000" } };
        string[] options =
            ["--cluster.bind-addr", "", "--upstream.auth.customers-file", records, "--proxy.connect-timeout", "3m", "--proxy.access-log.enabled"];
        _server = _parts.Add(ServerProcess.Launch(ServerAddresses.Free([]), heap, options));
        await _server.WaitUntilReadyAsync();

        var web = _parts.Add(await WebService.StartAsync(app => app.MapGet("/", () => "served")));
        var hung = NewSmallSocket();
        hung.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        hung.Listen(4096);
        _ = AcceptAsync(hung);
        _parts.Add(await AgentProcess.StartAsync(_server.Upstream, $"big-web/{hung.LocalEndPoint},big-other/{web.Port}", "--token", big));
        _parts.Add(await AgentProcess.StartAsync(_server.Upstream, $"small-web/{web.Port},small-hung/{hung.LocalEndPoint}", "--token", small));

        static string RecordOf(string name, string secret) => $$"""
            ---
            apiVersion: pico.dev/v1alpha1
            kind: PicoCustomer
            metadata: {name: {{name}} }
            spec:
              credentials: [{sha256: '{{CustomerSecret.Hash(secret)}}'}]
              endpoints: [{name: web, public: true}, {name: other, public: true}, {name: hung, public: true}]

            """;
    }

    private async Task<Uri> StartGatewayAsync()
    {
        var idle = TimeSpan.FromMinutes(5);
        return _parts.Add(await HAProxyService.StartAsync(_server, idle, idle, "", lines: ["http-reuse always"])).Proxy;
    }

    // With the segments of loopback, the kernel would take each whole upload.
    private Socket NewSmallSocket()
    {
        const int TcpLevel = 6, MaxSegment = 2;
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { SendBufferSize = 16384, ReceiveBufferSize = 16384 };
        socket.SetRawSocketOption(TcpLevel, MaxSegment, BitConverter.GetBytes(1400));
        _sockets.Add(socket);
        return socket;
    }

    private async Task AcceptAsync(Socket listener)
    {
        while (true)
            _ = ServeAsync(await listener.AcceptAsync(Cancel));
    }

    private async Task ServeAsync(Socket socket)
    {
        _sockets.Add(socket);
        _arrivals.Release();
        await _mayRead.Task;
        using var reader = new StreamReader(new NetworkStream(socket), Encoding.Latin1);
        while (await reader.ReadLineAsync(Cancel) is { Length: > 0 })
        {
        }

        var piece = new char[16384];
        for (var left = Size; left > 0; left -= piece.Length)
            await reader.ReadBlockAsync(piece, Cancel);
        await socket.SendAsync("HTTP/1.1 204 No Content\r\nConnection: close\r\n\r\n"u8.ToArray(), Cancel);
    }

    /// <summary>Gives the start of the answer, or the empty text after a reset.</summary>
    private async Task<string> UploadAsync(Uri proxy, Task mayBegin, string endpoint = "big-web")
    {
        using var socket = NewSmallSocket();
        try
        {
            await socket.ConnectAsync(IPAddress.Loopback, proxy.Port, Cancel);
            await using var client = new NetworkStream(socket);
            var head = $"PUT / HTTP/1.1\r\nHost: localhost\r\nx-pico-endpoint: {endpoint}\r\nContent-Length: {Size}\r\n\r\n";
            await client.WriteAsync(Encoding.ASCII.GetBytes(head), Cancel);
            await mayBegin;
            await client.WriteAsync(Body, Cancel);
            var answer = new byte["HTTP/1.1 204".Length];
            await client.ReadExactlyAsync(answer, Cancel);
            return Encoding.ASCII.GetString(answer);
        }
        catch (Exception e) when (e is IOException or SocketException)
        {
            return "";
        }
    }
}
