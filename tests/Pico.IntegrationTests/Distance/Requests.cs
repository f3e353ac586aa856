using System.Collections.Concurrent;
using Pico.IntegrationTests.Cluster;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Distance;

/// <summary>Numbered requests to all nodes in turn: 100 a second in the full size, else 10. Every second one is a POST.</summary>
internal sealed class Requests : IAsyncDisposable
{
    private const int PatienceSeconds = 120;
    private const int MaxOpen = 1_500; // more than wait during the default connect time-out

    private static readonly byte[] Body = new Pattern().Next(500).ToArray();

    private readonly HttpClient _http = NewClient();
    private readonly ConcurrentQueue<(TimeSpan Began, TimeSpan Ended)> _answers = [];
    private readonly IReadOnlyList<ServerProcess> _nodes;
    private readonly SteadyLoad _load;

    public Requests(IReadOnlyList<ServerProcess> nodes)
    {
        _nodes = nodes;
        _load = SteadyLoad.Start(LongLine.IsFullSize ? 100 : 10, number => Log.TrackAsync("requests", token => AskAsync(number, token)), MaxOpen);
    }

    /// <summary>What became of them, and their clock.</summary>
    public TrafficLog Log { get; } = new(PatienceSeconds);

    /// <summary>A client of the endpoint <c>web</c>.</summary>
    public static HttpClient NewClient() =>
        new(new SocketsHttpHandler { UseProxy = false }) { Timeout = Timeout.InfiniteTimeSpan, DefaultRequestHeaders = { Host = "web.localhost" } };

    /// <summary>Waits for the answer to a request that began after <paramref name="time"/>, and gives how long after that time the first one came.</summary>
    public async Task<TimeSpan> WaitUntilTheyFlowAsync(TimeSpan time)
    {
        await Eventually.TrueAsync("requests flow", TimeSpan.FromSeconds(PatienceSeconds), () => _answers.Any(answer => answer.Began > time));
        return _answers.Where(answer => answer.Began > time).Min(answer => answer.Ended) - time;
    }

    /// <summary>The longest time that an answer took, counted from <paramref name="time"/> at the earliest.</summary>
    public TimeSpan LongestWaitSince(TimeSpan time) => _answers.Max(answer => answer.Ended - (answer.Began > time ? answer.Began : time));

    /// <summary>How many requests that began after <paramref name="time"/> were answered later than <paramref name="limit"/>.</summary>
    public int CountSlow(TimeSpan time, TimeSpan limit) => _answers.Count(answer => answer.Began > time && answer.Ended - answer.Began > limit);

    /// <summary>Begins no more, and waits for those that are open.</summary>
    public async Task StopAsync()
    {
        await _load.StopAsync();
        Assert.Empty(_load.Failures); // wrong answers
    }

    /// <summary>True for every second GET. It has no query, so its OPEN may carry it into a line that fails.</summary>
    public static bool MayArriveTwice(int number) => number % 4 == 0;

    public async ValueTask DisposeAsync()
    {
        _http.Dispose();
        await _load.DisposeAsync();
    }

    private async Task AskAsync(int number, CancellationToken cancellationToken)
    {
        var (began, isPost) = (Log.Now, number % 2 == 1);
        var target = isPost || MayArriveTwice(number) ? $"/{number}" : $"/{number}?once";
        using var request = new HttpRequestMessage(isPost ? HttpMethod.Post : HttpMethod.Get, new Uri(_nodes[number % _nodes.Count].Proxy, target));
        request.Content = isPost ? new ByteArrayContent(Body) : null;
        using var response = await _http.SendAsync(request, cancellationToken);
        var text = await response.Content.ReadAsStringAsync(cancellationToken);
        if (!response.IsSuccessStatusCode)
            throw new HttpRequestException($"{(int)response.StatusCode} {text}");
        Assert.Equal($"/{number} {(isPost ? Body.Length : 0)}", text);
        Log.Exchanged();
        _answers.Enqueue((began, Log.Now));
    }
}
