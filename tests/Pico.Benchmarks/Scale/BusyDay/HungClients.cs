using System.Net;
using Pico.Benchmarks.Distance;
using Pico.Benchmarks.Load;

namespace Pico.Benchmarks.Scale.BusyDay;

/// <summary>An endpoint whose service takes requests, and never answers.</summary>
/// <param name="Id">The endpoint's ID.</param>
/// <param name="IsGrpc">True for gRPC, false for HTTP/1.1.</param>
internal sealed record HungService(string Id, bool IsGrpc);

/// <summary>The clients of one <see cref="HungService"/>. Their requests keep coming, and wait until the day ends.</summary>
internal sealed class HungClients(BusyServer server, HungService service, int perSecond)
{
    private const int GroupsPerSecond = 20;

    private int _sent;
    private int _refused;

    /// <summary>The requests that have ended. The service answers none, so the server has refused them.</summary>
    public int Refused => Volatile.Read(ref _refused);

    /// <summary>The requests that have not.</summary>
    public int Waiting => Volatile.Read(ref _sent) - Refused;

    /// <summary>Sends requests until <paramref name="stop"/> is cancelled. While the server refuses them, it sends only a few.</summary>
    public async Task RunAsync(CancellationToken stop)
    {
        var handler = new SocketsHttpHandler { UseProxy = false, EnableMultipleHttp2Connections = true };
        handler.ConnectCallback = LineClient.ConnectIn(server.Line.Cloud);
        using var client = new HttpClient(handler) { Timeout = Timeout.InfiniteTimeSpan };
        List<Task> requests = [];
        for (var refusedBefore = 0; await server.PauseAsync(TimeSpan.FromSeconds(1) / GroupsPerSecond, stop);)
        {
            var count = Refused > refusedBefore ? 1 : Math.Max(1, perSecond / GroupsPerSecond);
            refusedBefore = Refused;
            requests.AddRange(Enumerable.Range(0, count).Select(_ => RequestAsync(client, stop)));
        }

        await Task.WhenAll(requests);
    }

    private async Task RequestAsync(HttpClient client, CancellationToken stop)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, $"http://{BusyServer.Proxy}{SiteService.Unread}");
        request.Headers.Add("x-pico-endpoint", service.Id);
        if (service.IsGrpc)
        {
            request.Method = HttpMethod.Post;
            (request.Version, request.VersionPolicy) = (HttpVersion.Version20, HttpVersionPolicy.RequestVersionExact);
            request.Content = new ByteArrayContent(GrpcMessage.Create()) { Headers = { ContentType = new(GrpcMessage.ContentType) } };
        }

        Interlocked.Increment(ref _sent);
        await ((Task)client.SendAsync(request, stop)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!stop.IsCancellationRequested)
            Interlocked.Increment(ref _refused);
    }
}
