using Microsoft.Extensions.Logging;
using Pico.Agent;
using Pico.Agent.Local;
using Pico.Agent.Tunnels;
using Pico.AspNetCore.Configuration;
using Pico.AspNetCore.Observing;
using Pico.Core.Tasks;
using Pico.Tunnel.Protocol;

namespace Pico.AspNetCore.Hosting;

/// <summary>One agent in the application's process, from its start to its end. It runs on the thread pool, whatever thread calls it.</summary>
internal sealed class HostedAgent
{
    private const string Resuming = "the connection was lost, and the tunnel is being resumed";

    private readonly TaskCompletionSource<bool> _drain = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _abort = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly string[] _endpointIds;
    private readonly TunnelSet _tunnels;
    private volatile bool _hasEnded;

    /// <summary>Starts the agent.</summary>
    /// <param name="endpoints">Endpoints with identical connection options.</param>
    /// <param name="gracePeriod">How long open requests may take when the agent stops.</param>
    /// <param name="loggers">The application's logging.</param>
    /// <param name="onChanged">Called when the state may have changed. It must return at once.</param>
    public HostedAgent(ListenedEndpoint[] endpoints, TimeSpan gracePeriod, ILoggerFactory loggers, Action onChanged)
    {
        loggers = new GuardedLoggers(loggers);
        var logger = loggers.CreateLogger(Log.Category);
        TaskLog.Use(logger);
        var options = endpoints[0].ToAgentOptions();
        options.Endpoints = Array.ConvertAll(endpoints, endpoint => endpoint.Spec);
        options.GracePeriod = gracePeriod;
        if (endpoints[0].Options.TokenProvider is { } provider)
            options.Credentials = new ProvidedCredentials(provider, TimeProvider.System, logger);

        var agent = new PicoAgent(options, loggers, TimeProvider.System);
        _endpointIds = Array.ConvertAll(endpoints, endpoint => endpoint.Spec.Id);
        _tunnels = agent.Tunnels;
        _tunnels.Changed += onChanged;
        Endpoints = string.Join(',', _endpointIds);
        Metrics = agent.CreateMetrics();
        Completion = Task.Run(async () =>
        {
            await RunAsync(agent, logger);
            _hasEnded = true;
            onChanged();
        });
    }

    /// <summary>The IDs of its endpoints, separated by commas.</summary>
    public string Endpoints { get; }

    public AgentMetrics Metrics { get; }

    /// <summary>Completes when the agent has stopped. The task never faults.</summary>
    public Task Completion { get; }

    /// <summary>True once its tunnels are closed for good.</summary>
    public bool HasEnded => _hasEnded;

    /// <summary>How many of its tunnels are open.</summary>
    public int Tunnels => OpenSessions().Length;

    /// <summary>Returns a message for each endpoint that is not registered at any node.</summary>
    public IEnumerable<string> FindProblems()
    {
        var sessions = OpenSessions();
        var isResuming = Array.Exists(_tunnels.Sessions, session => session.Tunnel.IsResuming);
        var failure = sessions.Length > 0 ? null : isResuming ? Resuming : _tunnels.LastFailure?.Message;
        foreach (var id in _endpointIds.Where(id => !Array.Exists(sessions, session => session.Registrar.Accepted.Contains(id))))
        {
            var refusal = sessions.Select(session => session.Registrar.Refusals.GetValueOrDefault(id)).FirstOrDefault(reason => reason is not null);
            yield return (refusal, failure) switch
            {
                (not null, _) => $"The server rejected '{id}': {refusal.TrimEnd('.')}.",
                (_, not null) => $"'{id}' has no tunnel: {failure.TrimEnd('.')}.",
                _ => $"'{id}' is not registered yet.",
            };
        }
    }

    /// <summary>Begins a graceful shutdown.</summary>
    /// <param name="expectsRestart">If true, the agent accepts new requests while earlier ones finish, unless another agent takes over.</param>
    public void Drain(bool expectsRestart) => _drain.TrySetResult(expectsRestart);

    /// <summary>Closes the tunnels now, which aborts their requests. Takes effect only after <see cref="Drain"/>.</summary>
    public void Abort() => _abort.TrySetResult();

    private TunnelSession[] OpenSessions() =>
        Array.FindAll(_tunnels.Sessions, session => session.Tunnel is { Completion.IsCompleted: false, IsResuming: false });

    private async Task RunAsync(PicoAgent agent, ILogger logger)
    {
        using var stop = new CancellationTokenSource();
        try
        {
            var running = agent.RunAsync(stop.Token);
            await Task.WhenAny(running, _drain.Task);
            if (_drain.Task is { IsCompleted: true, Result: false })
                agent.Withhold(true);
            await stop.CancelAsync();
            await Task.WhenAny(running, _abort.Task);
            await Task.WhenAll(_tunnels.Sessions.Select(session => session.Tunnel.CloseAsync(TunnelError.None, "the application stops").AsTask()));
            await running;
        }
        catch (Exception e)
        {
            Log.AgentFailed(logger, e, Endpoints);
        }
        finally
        {
            await agent.DisposeAsync();
        }
    }
}
