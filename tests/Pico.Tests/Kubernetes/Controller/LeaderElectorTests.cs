using System.IO.Pipelines;
using System.Net;
using System.Text;
using Microsoft.Extensions.Logging.Abstractions;
using Pico.Kubernetes.Controller;
using Pico.Kubernetes.Settings;
using Pico.Tests.Fixtures.Kubernetes;

namespace Pico.Tests.Kubernetes.Controller;

/// <summary>By the real clock with short times: what counts is the order in which candidates begin and end, whatever the machine's pace.</summary>
public sealed class LeaderElectorTests : IDisposable
{
    private const string Lease = "/apis/coordination.k8s.io/v1/namespaces/pico/leases/pico-controller";
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(20);

    private static readonly TimerOwner Pause = new(typeof(LeaderElector), nameof(LeaderElector.RunAsync));
    private static readonly TimerOwner Renewal = new(typeof(LeaderElector), "RenewAsync");

    private readonly FakeApiServer _api = new();
    private readonly CancellationTokenSource _stop = new();
    private readonly List<string> _story = [];
    private readonly SemaphoreSlim _told = new(0);

    [Fact]
    public async Task FirstOne_Leads_AndTheOtherWaitsThroughManyRenewals()
    {
        _ = Start("first");
        await WaitAsync("first begins");
        _ = Start("second");
        await _api.WaitAsync(a => a.Count("PUT") >= 5 && a.Count("GET") >= 10, "the lease is renewed");

        Assert.Equal(["first begins"], Story());
        Assert.Equal("first", Holder());
    }

    [Fact]
    public async Task Leader_ThatStops_GivesTheLeaseBack_AfterItsWorkHasEnded()
    {
        using var stop = new CancellationTokenSource();
        var first = Start("first", stop.Token);
        await WaitAsync("first begins");

        await stop.CancelAsync();
        await first.WaitAsync(Patience, PacedClock.Shared, TestContext.Current.CancellationToken);
        Assert.Equal("", Holder());
        _ = Start("second");
        await WaitAsync("second begins");

        Assert.Equal(["first begins", "first ends", "second begins"], Story());
    }

    [Theory]
    [InlineData("first", "")]
    [InlineData("second", "second")]
    public async Task Leader_ThatStops_AfterAWriteThatItHasNotSeen_GivesBackOnlyItsOwnLease(string holder, string expected)
    {
        using var stop = new CancellationTokenSource();
        var first = Start("first", stop.Token, retrySeconds: 20);
        await WaitAsync("first begins");
        var lease = _api.Get(Lease)!;
        lease["spec"]!["holderIdentity"] = holder;
        lease["spec"]!["leaseTransitions"] = 7;
        _api.Put(Lease, lease);

        await stop.CancelAsync();
        await first.WaitAsync(Patience, PacedClock.Shared, TestContext.Current.CancellationToken);

        Assert.Equal(expected, Holder());
    }

    [Fact]
    public async Task Leader_ThatCannotRenew_StopsItsWork_BeforeAnotherBegins()
    {
        _ = Start("first", renewSeconds: 3);
        await WaitAsync("first begins");

        // What a leader that is cut off writes does not arrive; others are not concerned.
        _api.Intercept = r => r.Method == HttpMethod.Put && !Body(r).Contains("second", StringComparison.Ordinal)
            ? FakeApiServer.Fail(HttpStatusCode.ServiceUnavailable, "away") : null;
        _ = Start("second", renewSeconds: 3);
        await WaitAsync("second begins");

        Assert.Equal(["first begins", "first ends", "second begins"], Story());
    }

    [Theory]
    [InlineData(0.1)]
    [InlineData(1.5)] // two pauses and the hung request take the whole deadline
    public async Task Leader_WithOneReadThatHangs_KeepsLeading(double retrySeconds)
    {
        _ = Start("first", renewSeconds: 6, retrySeconds: retrySeconds);
        await WaitAsync("first begins");

        var writes = int.MaxValue;
        _api.Intercept = request =>
        {
            if (request.Method != HttpMethod.Get || writes != int.MaxValue)
                return null;
            writes = _api.Count("PUT");
            return FakeApiServer.Hang();
        };
        await _api.WaitAsync(api => api.Count("PUT") - 3 >= writes, "the lease is renewed again");

        Assert.Equal(["first begins"], Story());
    }

    [Fact]
    public async Task Candidate_WhoseReadsTakeLongerThanALeadersMay_BeginsToLead()
    {
        using var stop = new CancellationTokenSource();
        var first = Start("first", stop.Token);
        await WaitAsync("first begins");
        await stop.CancelAsync();
        await first.WaitAsync(Patience, PacedClock.Shared, TestContext.Current.CancellationToken);
        _api.Intercept = request => request.Method == HttpMethod.Get ? AnswerAfter(TimeSpan.FromSeconds(1.5), $"{_api.Get(Lease)}") : null;

        _ = Start("second", renewSeconds: 2);

        await WaitAsync("second begins");
        Assert.Equal("second", Holder());
    }

    [Fact]
    public async Task Candidate_WhoseReadHangs_TriesAgainAfterTheRenewDeadline()
    {
        var clock = new TestClock();
        var hasHung = false;
        _api.Intercept = _ => Interlocked.Exchange(ref hasHung, true) ? null : FakeApiServer.Hang();
        _ = Start("first", renewSeconds: 10, retrySeconds: 2, time: clock);
        await Eventually.TrueAsync(() => Volatile.Read(ref hasHung));

        clock.Advance(TimeSpan.FromSeconds(10));
        await clock.ElapseAsync(Pause);

        await WaitAsync("first begins");
    }

    [Theory]
    [InlineData(0, 20)]
    [InlineData(10, 2)]
    public async Task Leader_ThatLosesItsLease_LetsItRunOut_OnlyAfterAShortTerm(int renewals, int pauseSeconds)
    {
        var clock = new TestClock();
        _ = Start("first", renewSeconds: 10, retrySeconds: 2, time: clock);
        await WaitAsync("first begins");
        for (var renewal = 0; renewal < renewals; renewal++)
            await clock.ElapseAsync(Renewal);

        _api.Intercept = _ => FakeApiServer.Fail(HttpStatusCode.Forbidden, "away");
        await clock.WhenTimerAsync(Renewal);
        clock.Advance(TimeSpan.FromSeconds(10));
        await WaitAsync("first ends");

        Assert.InRange((await clock.ElapseAsync(Pause)).TotalSeconds, pauseSeconds, 1.2 * pauseSeconds);
    }

    [Fact]
    public async Task Write_ThatStalls_IsNotRepeatedWhileItsAuthorLeads()
    {
        _ = Start("first", renewSeconds: 6);
        await WaitAsync("first begins");

        var writes = 0;
        _api.Intercept = request =>
        {
            if (request.Method != HttpMethod.Put)
                return null;
            if (Story() is ["first begins"])
                writes++;
            return FakeApiServer.Hang();
        };
        await WaitAsync("first ends");

        Assert.Equal(1, writes);
    }

    [Fact]
    public async Task Leader_WhoseLeaseIsTaken_Stops()
    {
        _ = Start("first");
        await WaitAsync("first begins");
        var lease = _api.Get(Lease)!;
        lease["spec"]!["holderIdentity"] = "usurper";
        lease["spec"]!["leaseDurationSeconds"] = 3600;
        lease["metadata"]!.AsObject().Remove("resourceVersion");
        _api.Put(Lease, lease);

        await WaitAsync("first ends");

        Assert.Equal("usurper", Holder());
    }

    public void Dispose()
    {
        _stop.Cancel();
        _stop.Dispose();
        _api.Dispose();
        _told.Dispose();
    }

    // Where nobody is to lose the lease, a machine that stands still for a while must not bring it about.
    private Task Start(string identity, CancellationToken? stop = null, int renewSeconds = 30, double retrySeconds = 0.1, TimeProvider? time = null)
    {
        var options = new LeadershipOptions
        {
            LeaseDuration = TimeSpan.FromSeconds(2 * renewSeconds),
            RenewDeadline = TimeSpan.FromSeconds(renewSeconds),
            RetryPeriod = TimeSpan.FromSeconds(retrySeconds),
        };
        var elector = new LeaderElector(_api.Connect(PacedClock.Shared), "pico", identity, options, time ?? PacedClock.Shared, NullLogger.Instance);
        return elector.RunAsync(
            async lost =>
            {
                Tell(identity + " begins");
                await Task.Delay(Timeout.InfiniteTimeSpan, PacedClock.Shared, lost).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                Tell(identity + " ends");
            },
            stop ?? _stop.Token);
    }

    private static HttpResponseMessage AnswerAfter(TimeSpan delay, string json)
    {
        var body = new Pipe();
        _ = WriteAsync();
        return new() { Content = new StreamContent(body.Reader.AsStream()) };

        async Task WriteAsync()
        {
            await Task.Delay(delay, PacedClock.Shared);
            await body.Writer.WriteAsync(Encoding.UTF8.GetBytes(json));
            await body.Writer.CompleteAsync();
        }
    }

    private static string Body(HttpRequestMessage request)
    {
        using var reader = new StreamReader(request.Content!.ReadAsStream());
        return reader.ReadToEnd();
    }

    private string? Holder() => (string?)_api.Get(Lease)!["spec"]!["holderIdentity"];

    private void Tell(string what)
    {
        lock (_story)
            _story.Add(what);
        _told.Release();
    }

    private string[] Story()
    {
        lock (_story)
            return [.. _story];
    }

    private async Task WaitAsync(string what)
    {
        while (!Story().Contains(what))
            Assert.True(await _told.WaitAsync(PacedClock.RealPatience, TestContext.Current.CancellationToken), $"It never came that {what}.");
    }
}
