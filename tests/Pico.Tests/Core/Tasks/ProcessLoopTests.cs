using System.Net;
using Pico.Core.Tasks;
using Pico.Model.Catalog;
using Pico.Model.Customers;
using Pico.Tests.Fixtures.Auth;
using Pico.Tests.Fixtures.Server;

namespace Pico.Tests.Core.Tasks;

/// <summary>A loop that keeps failing makes the whole process unhealthy, so no other test runs beside these.</summary>
[CollectionDefinition(nameof(ProcessLoopTests), DisableParallelization = true)]
[Collection(nameof(ProcessLoopTests))]
public sealed class ProcessLoopTests : IDisposable
{
    private readonly TestClock _time = new();
    private readonly CancellationTokenSource _stop = new();
    private readonly InsufficientMemoryException _failure = new();
    private volatile bool _fails = true;

    [Fact(Timeout = 60_000)]
    public async Task Loop_ThatFails_IsLogged_AndStartsAgainAfterGrowingPauses()
    {
        var loop = Start();

        var pauses = new List<double>();
        while (pauses.Count < 10)
            pauses.Add((await _time.ElapseAsync(typeof(ProcessLoop))).TotalSeconds);
        await _stop.CancelAsync();

        await loop;
        Assert.Equal([0.1, 0.2, 0.4, 0.8, 1.6, 3.2, 6.4, 12.8, 15, 15], pauses);
        Assert.StartsWith("Internal error while counting. Starting again in 0.1 s.", await TaskFailures.WhenLoggedAsync(_failure), StringComparison.Ordinal);
    }

    [Fact(Timeout = 60_000)]
    public async Task Loop_ThatLacksMemoryForFourMinutes_NeverFailsHealth()
    {
        await using var server = await TestServer.StartAsync();
        _ = Start();

        await FailForAsync(TimeSpan.FromMinutes(4));
        Assert.Equal(HttpStatusCode.OK, (await server.AdminAsync("/health")).StatusCode);
        await RecoverAsync();
        _time.Advance(TimeSpan.FromHours(1));

        Assert.Equal(HttpStatusCode.OK, (await server.AdminAsync("/health")).StatusCode);
    }

    [Fact(Timeout = 60_000)]
    public async Task Loop_ThatKeepsFailing_FailsHealthWithItsName_UntilItRecovers()
    {
        await using var server = await TestServer.StartAsync();
        _ = Start();

        await FailForAsync(ProcessLoop.UnhealthyAfter);
        using var response = await server.AdminAsync("/health");
        await RecoverAsync();
        _time.Advance(TimeSpan.FromMinutes(1));

        Assert.Equal(HttpStatusCode.ServiceUnavailable, response.StatusCode);
        Assert.Contains("while counting", await response.Content.ReadAsStringAsync(), StringComparison.Ordinal);
        Assert.Equal(HttpStatusCode.OK, (await server.AdminAsync("/health")).StatusCode);
    }

    [Fact(Timeout = 60_000)]
    public async Task Loop_ThatFailsNowAndThen_StaysHealthy()
    {
        _ = ProcessLoop.RunAsync("counting", FailLaterAsync, _time, _stop.Token);

        for (var failures = 0; failures < 10; failures++)
        {
            await _time.ElapseAsync(typeof(ProcessLoopTests));
            Assert.Equal(TimeSpan.FromMilliseconds(100), await _time.ElapseAsync(typeof(ProcessLoop)));
            Assert.Null(ProcessLoop.FindProblem());
        }

        async Task FailLaterAsync()
        {
            await Task.Delay(TimeSpan.FromMinutes(2), _time, _stop.Token);
            throw _failure;
        }
    }

    [Fact(Timeout = 60_000)]
    public async Task Server_WhoseWatchOfCustomersFails_AppliesTheirNextChange()
    {
        var customers = new TestCustomers();
        var source = new FailingOnce(customers, _failure);
        await using var server = await TestServer.LaunchAsync(options => options.Upstream.Auth.CustomerSource = source);
        await source.Restarted.Task;

        var secret = customers.Add("acme", "{name: db}");

        await using var agent = await TestAgent.ConnectAsync(server, token: secret);
        Assert.Null(await agent.RegisterAsync("acme-db"));
        Assert.Contains("watching PicoCustomers", await TaskFailures.WhenLoggedAsync(_failure), StringComparison.Ordinal);
    }

    public void Dispose()
    {
        _stop.Cancel();
        _stop.Dispose();
    }

    private Task Start()
    {
        var stop = _stop.Token;
        return ProcessLoop.RunAsync("counting", () => _fails ? throw _failure : Task.Delay(Timeout.InfiniteTimeSpan, PacedClock.Shared, stop), _time, stop);
    }

    private async Task FailForAsync(TimeSpan length)
    {
        while (_time.GetUtcNow() - _time.Start < length)
            await _time.ElapseAsync(typeof(ProcessLoop));
        await _time.WhenTimerAsync(typeof(ProcessLoop));
    }

    private async Task RecoverAsync()
    {
        _fails = false;
        await _time.ElapseAsync(typeof(ProcessLoop));
    }

    private sealed class FailingOnce(ICustomerSource inner, Exception failure) : ICustomerSource
    {
        private int _runs;

        public TaskCompletionSource Restarted { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public Task RunAsync(Action<IReadOnlyCollection<Customer>> apply, CancellationToken stop)
        {
            if (++_runs == 1)
                throw failure;
            var running = inner.RunAsync(apply, stop);
            Restarted.SetResult();
            return running;
        }
    }
}
