namespace Pico.IntegrationTests.Distance;

/// <summary>
/// The balancer, the NAT and the line break the tunnels' connections under <see cref="Requests"/> and <see cref="Sessions"/>.
/// With PICO_TEST_FULL_SIZE set there are more breaks, longer ones and more load. The tests print times, and assert none.
/// </summary>
[Slow(OnlyWaits = true)]
public sealed class InterruptionTests(ITestOutputHelper output)
{
    private const int Timeout = 900_000;
    private const int Sigterm = 15;

    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);

    /// <summary>How long the traffic runs undisturbed after a break.</summary>
    private static TimeSpan Calm => TimeSpan.FromSeconds(LongLine.IsFullSize ? 8 : 1);

    [Fact(Timeout = Timeout)]
    public Task Balancer_KilledAndStartedAgain_LosesNothing() => SurviveAsync(async (scene, requests) =>
    {
        for (var round = 0; round < (LongLine.IsFullSize ? 10 : 2); round++)
        {
            // A busy machine could stretch a pause beyond the nodes' patience. So the short form starts the next HAProxy first.
            var pause = TimeSpan.FromMilliseconds(LongLine.IsFullSize ? 1900 - (200 * round) : 0);
            await BreakAsync(scene, requests, $"HAProxy is back after {pause.TotalSeconds:F1} s", async () =>
            {
                if (pause > TimeSpan.Zero)
                    await scene.Balancer.KillAsync();
                await PauseAsync(pause);
                await scene.Balancer.StartAsync();
            });
        }
    });

    [Fact(Timeout = Timeout)]
    public Task Balancer_CutsEveryTunnelAtItsLifetime_LosesNothing() => SurviveAsync(async (scene, requests) =>
    {
        var (lifetime, duration) = LongLine.IsFullSize ? (10, 120) : (4, 8);
        var (start, cuts) = (requests.Log.Now, 0);
        while (requests.Log.Now - start < TimeSpan.FromSeconds(duration) || cuts < 2)
        {
            cuts += await scene.Balancer.CutAsync(TimeSpan.FromSeconds(lifetime));
            await PauseAsync(TimeSpan.FromMilliseconds(250));
        }

        output.WriteLine($"HAProxy cut {cuts} connections. The longest wait was {requests.LongestWaitSince(start).TotalSeconds:F1} s.");
    });

    [Fact(Timeout = Timeout)]
    public Task Nat_ForgetsOrChangesItsAddress_LosesNothing() => SurviveAsync(async (scene, requests) =>
    {
        for (var round = 0; round < (LongLine.IsFullSize ? 3 : 1); round++)
        {
            await BreakAsync(scene, requests, "The NAT forgets silently", () => scene.Line.ForgetAsync(resets: false));
            await BreakAsync(scene, requests, "The address changes", scene.Line.RenumberAsync);

            // The reset comes last. Nodes then wait for only 5 s, and a silent break during that resume would use them up.
            await BreakAsync(scene, requests, "The NAT forgets and resets", () => scene.Line.ForgetAsync(resets: true));
        }
    });

    [Fact(Timeout = Timeout)]
    public Task Line_AwayForLong_EndsNoSession() => SurviveAsync(requestsMayFail: true, trouble: async (scene, requests) =>
    {
        // Without resuming, a tunnel ends after 25 s of silence.
        foreach (var seconds in LongLine.IsFullSize ? [20, 90] : new[] { 30 })
        {
            scene.Line.Wire.IsCut = true;
            await PauseAsync(TimeSpan.FromSeconds(seconds));
            scene.Line.Wire.IsCut = false;
            await RecoverAsync(requests, $"The line is back after {seconds} s");
        }
    });

    [Fact(Timeout = Timeout)]
    public Task Agent_KilledOrStopped_LeavesNewRequestsToItsReplica() => RunAsync(async (scene, sessions) =>
    {
        var second = await scene.StartAgentAsync();
        await using (var requests = new Requests(scene.Nodes))
        {
            await requests.WaitUntilTheyFlowAsync(Calm);
            await scene.Agent.DisposeAsync();
            var killed = requests.Log.Now;
            await sessions.BusyOnesEndedAsync().WaitAsync(Patience, TimeProvider.System);
            var ended = requests.Log.Now;
            await requests.WaitUntilTheyFlowAsync(ended + Calm);
            await requests.StopAsync();

            var (failed, slow) = (requests.Log.Failures.Count(failure => failure.Began > killed), requests.CountSlow(killed, TimeSpan.FromSeconds(1)));
            output.WriteLine($"The killed agent's streams ended after {(ended - killed).TotalSeconds:F1} s.");
            output.WriteLine($"Of the requests that began after the kill, {failed} failed and {slow} took over 1 s.\n{requests.Log}");
            Assert.DoesNotContain(requests.Log.Failures, failure => failure.Began > ended + Calm);
        }

        await scene.StartAgentAsync();
        await using (var requests = new Requests(scene.Nodes))
        {
            await requests.WaitUntilTheyFlowAsync(Calm);
            var stopped = requests.Log.Now;
            second.Process.Signal(Sigterm);
            Assert.Equal(0, await second.Process.WaitForExitAsync(Patience));
            await RecoverAsync(requests, "An agent has stopped");
            await requests.StopAsync();

            output.WriteLine($"The longest wait since its signal was {requests.LongestWaitSince(stopped).TotalSeconds:F1} s.\n{requests.Log}");
            Assert.Empty(requests.Log.Failures);
        }
    });

    private static Task PauseAsync(TimeSpan time) => Task.Delay(time, TimeProvider.System, TestContext.Current.CancellationToken);

    /// <summary>Does <paramref name="trouble"/>, and waits until requests flow on a new connection.</summary>
    private async Task BreakAsync(LongLine scene, Requests requests, string what, Func<Task> trouble)
    {
        var before = await scene.Balancer.ConnectionsAsync();
        await trouble();
        await RecoverAsync(requests, what);
        await Eventually.TrueAsync("the agent has a new connection", Patience, async _ => (await scene.Balancer.ConnectionsAsync()).Except(before).Any());
    }

    private async Task RecoverAsync(Requests requests, string what)
    {
        var now = requests.Log.Now;
        var first = await requests.WaitUntilTheyFlowAsync(now);
        await PauseAsync(Calm);
        var longest = requests.LongestWaitSince(now);
        output.WriteLine($"{now.TotalSeconds:F1} s: {what}. Requests flow after {first.TotalSeconds:F1} s; the longest wait is {longest.TotalSeconds:F1} s.");
    }

    private Task SurviveAsync(Func<LongLine, Requests, Task> trouble, bool requestsMayFail = false) => RunAsync(async (scene, sessions) =>
    {
        await using var requests = new Requests(scene.Nodes);
        await requests.WaitUntilTheyFlowAsync(Calm);

        await trouble(scene, requests);

        await requests.WaitUntilTheyFlowAsync(requests.Log.Now);
        await requests.StopAsync();
        output.WriteLine($"{requests.Log}");
        output.WriteLine(await sessions.CloseAsync());
        Assert.All(scene.Web.Repeated, number => Assert.True(Requests.MayArriveTwice(number), $"Request {number} arrived twice."));
        if (!requestsMayFail)
            Assert.Empty(requests.Log.Failures);
    });

    private async Task RunAsync(Func<LongLine, Sessions, Task> test)
    {
        await using var scene = new LongLine();
        try
        {
            await scene.StartAsync();
            await using var sessions = new Sessions(scene);
            await sessions.OpenAsync();
            await test(scene, sessions);
        }
        finally
        {
            output.WriteLine(scene.Log);
        }
    }
}
