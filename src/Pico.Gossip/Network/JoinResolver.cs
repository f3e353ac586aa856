using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Logging;
using Pico.Core;

namespace Pico.Gossip.Network;

/// <summary>Turns what to join into addresses, again and again for ever: names change, and whoever is cut off finds back by them.</summary>
internal sealed class JoinResolver(GossipOptions options, Action<IPEndPoint[]> onResolved, TimeProvider time, ILogger logger) : IJoinTargets
{
    private static readonly TimeSpan ResolveTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan EagerInterval = TimeSpan.FromSeconds(1);

    /// <summary>A new headless Service has no records until its first pod has an address, and cluster DNS caches that answer for up to 30 s.</summary>
    private static readonly TimeSpan StartupGrace = TimeSpan.FromSeconds(45);

    private readonly long _startedAt = time.GetTimestamp();
    private readonly Dictionary<string, LogLevel> _failing = []; // the level at which each was last logged
    private readonly ChangeSignal _changed = new();
    private volatile IReadOnlyList<string> _targets = options.Join;
    private volatile int _defaultPort = options.Bind.Port;
    private volatile HashSet<IPAddress> _addresses = []; // replaced, never changed

    /// <inheritdoc/>
    public bool Contains(IPAddress address) => _addresses.Contains(address);

    /// <inheritdoc/>
    public void Refresh() => _changed.Raise();

    /// <summary>Replaces what to join.</summary>
    public void SetTargets(IReadOnlyList<string> targets)
    {
        _targets = targets;
        _changed.Raise();
    }

    /// <summary>The port of targets without one.</summary>
    public void SetDefaultPort(int port) => _defaultPort = port;

    /// <summary>Resolves until it is cancelled, more often until <paramref name="joined"/>.</summary>
    public async Task RunAsync(Task joined, CancellationToken cancellation)
    {
        while (!cancellation.IsCancellationRequested)
        {
            var changed = _changed.Next;
            try
            {
                onResolved(await ResolveAsync(cancellation));
            }
            catch (Exception exception) when (exception is not OperationCanceledException)
            {
                GossipLog.LoopFailed(logger, exception); // without this loop, a node that was cut off would not find the others again
            }

            var interval = joined.IsCompletedSuccessfully ? options.RejoinInterval : EagerInterval;
            var wait = interval * (0.8 + (0.4 * Random.Shared.NextDouble()));
            await changed.WaitAsync(wait, time, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>All addresses of all targets. What can't be resolved now is left out.</summary>
    public async Task<IPEndPoint[]> ResolveAsync(CancellationToken cancellation)
    {
        var resolved = await Task.WhenAll(_targets.Select(target => ResolveAsync(target, cancellation)));
        IPEndPoint[] all = [.. resolved.SelectMany(addresses => addresses).Distinct()];
        _addresses = [.. all.Select(target => target.Address)];
        return all;
    }

    private async Task<IPEndPoint[]> ResolveAsync(string text, CancellationToken cancellation)
    {
        try
        {
            if (!DialAddress.TryParse(text, out var target))
                throw new FormatException("expected an IP address or hostname, with an optional port");
            var port = target.Port ?? _defaultPort;
            using var limit = new CancellationTokenSource(ResolveTimeout, time);
            using var either = CancellationTokenSource.CreateLinkedTokenSource(limit.Token, cancellation);
            var addresses = IPAddress.TryParse(target.Host, out var address)
                ? [address]
                : await options.Resolve(target.Host, either.Token).WaitAsync(either.Token);
            lock (_failing)
                _failing.Remove(text);
            return [.. addresses.Select(a => new IPEndPoint(a.IsIPv4MappedToIPv6 ? a.MapToIPv4() : a, port))];
        }
        catch (Exception exception) when (exception is SocketException or FormatException or ArgumentException || (exception is OperationCanceledException && !cancellation.IsCancellationRequested))
        {
            Report(text, exception);
            return [];
        }
    }

    private void Report(string target, Exception failure)
    {
        var hasNoRecords = failure is SocketException { SocketErrorCode: SocketError.HostNotFound or SocketError.NoData };
        var level = hasNoRecords && time.GetElapsedTime(_startedAt) < StartupGrace ? LogLevel.Information : LogLevel.Warning;
        lock (_failing)
        {
            if (_failing.TryGetValue(target, out var logged) && logged >= level)
                return;
            _failing[target] = level;
        }

        var reason = failure is OperationCanceledException ? "timed out" : failure.Message;
        GossipLog.CannotResolve(logger, level, target, reason);
    }
}
