using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Pico.Agent;

namespace Pico.Tests.Fixtures.Agent;

/// <summary>An agent that runs until the test ends, or stops it.</summary>
internal sealed class RunningAgent : IAsyncDisposable
{
    private readonly CancellationTokenSource _stop = new();

    public RunningAgent(AgentOptions options, ILoggerFactory? loggers = null, TimeProvider? time = null)
    {
        Agent = new PicoAgent(options, loggers ?? NullLoggerFactory.Instance, time ?? PacedClock.Shared);
        Run = Agent.RunAsync(_stop.Token);
    }

    public PicoAgent Agent { get; }

    /// <summary>Completes when it has drained.</summary>
    public Task Run { get; }

    /// <summary>Starts an agent, and waits until its endpoints are registered. The constructor is for tests of what happens before that.</summary>
    public static async Task<RunningAgent> StartAsync(AgentOptions options, ILoggerFactory? loggers = null, TimeProvider? time = null)
    {
        var agent = new RunningAgent(options, loggers, time);
        await agent.Agent.WhenReady.WaitAsync(PacedClock.RealPatience, PacedClock.Shared, TestContext.Current.CancellationToken);
        return agent;
    }

    public Task StopAsync()
    {
        _stop.Cancel();
        return Run;
    }

    public async ValueTask DisposeAsync()
    {
        await StopAsync();
        await Agent.DisposeAsync();
        _stop.Dispose();
    }
}
