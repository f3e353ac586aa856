using System.Text.RegularExpressions;
using Pico.IntegrationTests.Fixtures;
using Pico.TestSupport.Lines;

namespace Pico.IntegrationTests.Distance;

/// <summary>HAProxy as a TCP balancer at the cloud's end of a line. It gives each connection to the next node.</summary>
internal sealed partial class Balancer(Line line, IReadOnlyList<ServerProcess> nodes) : IAsyncDisposable
{
    private HAProxy? _haproxy;
    private int _starts;

    /// <summary>Where agents connect.</summary>
    public static Uri Address { get; } = new($"wss://{Line.CloudHost}:8001");

    /// <summary>Starts HAProxy, and waits until it listens. Then it kills the one that ran before.</summary>
    public async Task StartAsync()
    {
        // Each start begins with another node, so that agents come back at their own nodes and at others.
        var servers = nodes.Select((_, i) => nodes[(i + _starts) % nodes.Count].Upstream.Authority).ToArray();
        _starts++;
        await using var former = _haproxy;
        _haproxy = await LongLine.StartHAProxyAsync(HAProxy.Listen("tunnels", $"{Address.Authority} namespace {line.Cloud.Name}", servers));
    }

    /// <summary>Ends HAProxy as a crash does.</summary>
    public ValueTask KillAsync() => _haproxy?.DisposeAsync() ?? ValueTask.CompletedTask;

    /// <summary>Closes the connections that have reached <paramref name="age"/>, and gives their number.</summary>
    public async Task<int> CutAsync(TimeSpan age)
    {
        var old = (await ListAsync()).Where(session => AgeOf(session) >= age).ToArray();
        foreach (var session in old)
            await _haproxy!.AskAsync($"shutdown session {session.Groups["id"].Value}");
        return old.Length;
    }

    /// <summary>Names the open connections, by their addresses and this start of HAProxy.</summary>
    public async Task<string[]> ConnectionsAsync() => [.. (await ListAsync()).Select(session => $"{_starts} {session.Groups["source"].Value}")];

    public ValueTask DisposeAsync() => KillAsync();

    private static TimeSpan AgeOf(Match session) => new(0, int.Parse($"0{session.Groups["minutes"].Value}"), int.Parse(session.Groups["seconds"].Value));

    [GeneratedRegex(@"^(?<id>0x\w+): .* src=(?<source>\S+) fe=tunnels .* age=((?<minutes>\d+)m)?(?<seconds>\d+)s", RegexOptions.Multiline)]
    private static partial Regex Session();

    private async Task<MatchCollection> ListAsync() => Session().Matches(await _haproxy!.AskAsync("show sess"));
}
