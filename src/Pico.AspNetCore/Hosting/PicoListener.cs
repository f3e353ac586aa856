using System.Runtime.CompilerServices;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Pico.AspNetCore.Configuration;
using Pico.Core;

namespace Pico.AspNetCore.Hosting;

/// <summary>Starts and stops the application's agents. Each start creates a new agent for each group of endpoints with identical connection options.</summary>
internal sealed class PicoListener(IHostApplicationLifetime lifetime, IOptions<HostOptions> host, ILoggerFactory loggers) : IPicoListener
{
    /// <summary>How long a stop that was cancelled still waits for the tunnels to close. Kestrel gives aborted connections equally long.</summary>
    private static readonly TimeSpan AbortTime = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan LongestGracePeriod = TimeSpan.FromDays(1);

    private readonly Lock _lock = new();
    private readonly ChangeSignal _changed = new();

    // _lock guards these fields.
    private readonly List<HostedAgent> _draining = [];
    private HostedAgent[] _serving = [];
    private ListenedEndpoint[] _endpoints = [];
    private bool? _isWanted; // if null, AutoStart decides
    private bool _isClosed;

    /// <inheritdoc/>
    public PicoState State
    {
        get
        {
            var (serving, draining) = Snapshot();
            var tunnels = serving.Concat(draining).Sum(agent => agent.Tunnels);
            if (serving.Length == 0)
                return new PicoState { Status = draining.Length > 0 ? PicoStatus.Stopping : PicoStatus.Stopped, Tunnels = tunnels };
            return string.Join(' ', serving.SelectMany(agent => agent.FindProblems())) is { Length: > 0 } problem
                ? new PicoState { Status = PicoStatus.Connecting, Tunnels = tunnels, Problem = problem }
                : new PicoState { Status = PicoStatus.Connected, Tunnels = tunnels };
        }
    }

    /// <summary>The newest agent of each group of endpoints, also while it drains.</summary>
    public IEnumerable<HostedAgent> Agents
    {
        get
        {
            var (serving, draining) = Snapshot();
            return serving.Concat(Enumerable.Reverse(draining)).DistinctBy(agent => agent.Endpoints);
        }
    }

    /// <summary>
    /// Called once the server accepts streams for <paramref name="endpoints"/>.
    /// Starts the agents if all endpoints have <c>AutoStart</c>. An earlier call to <c>Start</c> or <c>StopAsync</c> overrides that option.
    /// </summary>
    public void Attach(ListenedEndpoint[] endpoints)
    {
        // Drain as soon as shutdown begins. The host may stop other services before it stops the server.
        lifetime.ApplicationStopping.Register(Close);
        lock (_lock)
        {
            _endpoints = endpoints;
            if (_isWanted ?? Array.TrueForAll(endpoints, endpoint => endpoint.Options.AutoStart))
                Start();
        }
    }

    /// <inheritdoc/>
    public void Start()
    {
        lock (_lock)
        {
            _isWanted = true;
            if (_isClosed || _serving.Length > 0)
                return;
            var timeout = host.Value.ShutdownTimeout;
            var gracePeriod = timeout < TimeSpan.Zero || timeout > LongestGracePeriod ? LongestGracePeriod : timeout;
            var groups = _endpoints.GroupBy(endpoint => endpoint.SharingKey);
            // The caller may be a request. The agents must not keep its context, such as its trace and log scopes.
            using (ExecutionContext.SuppressFlow())
                _serving = [.. groups.Select(group => new HostedAgent([.. group], gracePeriod, loggers, OnChanged))];
        }

        OnChanged();
    }

    /// <inheritdoc/>
    public async Task StopAsync(CancellationToken cancellationToken = default)
    {
        var agents = Drain(expectsRestart: false);
        var ended = Task.WhenAll(agents.Select(agent => agent.Completion));
        await ended.WaitAsync(cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Array.ForEach(agents, agent => agent.Abort());
        await ended.WaitAsync(AbortTime, TimeProvider.System, CancellationToken.None).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <inheritdoc/>
    public async IAsyncEnumerable<PicoState> WatchAsync([EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        PicoState? last = null;
        while (true)
        {
            // The signal is taken before the state is read, so that no change is missed.
            var changed = _changed.Next;
            var state = State;
            if (state != last)
                yield return state;
            last = state;
            await changed.WaitAsync(cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>Begins to drain, and prevents further starts.</summary>
    public void Close()
    {
        lock (_lock)
            _isClosed = true;
        Drain(expectsRestart: true);
    }

    /// <summary>Closes the tunnels for good, without waiting.</summary>
    public void Abort()
    {
        Close();
        Array.ForEach(Snapshot().Draining, agent => agent.Abort());
    }

    /// <summary>Begins to drain the serving agents. Returns all draining agents, including those from earlier stops.</summary>
    private HostedAgent[] Drain(bool expectsRestart)
    {
        lock (_lock)
        {
            _isWanted = false;
            Array.ForEach(_serving, agent => agent.Drain(expectsRestart));
            _draining.AddRange(_serving);
            _serving = [];
            OnChanged();
            return Snapshot().Draining;
        }
    }

    private (HostedAgent[] Serving, HostedAgent[] Draining) Snapshot()
    {
        lock (_lock)
        {
            _draining.RemoveAll(agent => agent.HasEnded);
            return (_serving, [.. _draining]);
        }
    }

    private void OnChanged() => _changed.Raise();
}
