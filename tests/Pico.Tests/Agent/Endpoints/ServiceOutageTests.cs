using Pico.Agent.Endpoints;

namespace Pico.Tests.Agent.Endpoints;

/// <summary>When an endpoint is registered again because of its service.</summary>
public sealed class ServiceOutageTests
{
    private readonly TestClock _time = new();
    private readonly List<(DateTimeOffset At, string? Failure)> _registrations = [];
    private readonly ServiceOutage _outage;

    public ServiceOutageTests() => _outage = new(_time, () => _registrations.Add((_time.GetUtcNow(), _outage!.Report.Failure)));

    [Fact]
    public void Outage_IsReportedOnce_AndEndsWhenTheChecksStop()
    {
        _outage.RecordSuccess();
        _outage.RecordFailure("starting", isOverdue: false);
        Assert.Empty(_registrations);

        for (var check = 0; check < 3; check++)
        {
            _outage.RecordFailure("refused", isOverdue: true);
            _time.Advance(ServiceOutage.Lifetime / 2);
            Assert.Equal("refused", Assert.Single(_registrations).Failure);
        }

        _time.Advance(ServiceOutage.Lifetime / 2);
        Assert.Equal(["refused", null], _registrations.Select(each => each.Failure));
    }

    [Fact]
    public void Recovery_FromAConfirmedOutage_IsReportedAtOnce()
    {
        _outage.RecordClientFailure(isListening: false);
        _outage.RecordFailure("refused", isOverdue: false);

        _outage.RecordSuccess();

        Assert.Equal(["refused", null], _registrations.Select(each => each.Failure));
        Assert.False(_outage.NeedsProbe);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Recovery_ThatOnlyAClientShows_IsReportedAfterAQuietTime(bool isListening)
    {
        _outage.RecordClientFailure(isListening);
        Assert.Equal(!isListening, _outage.NeedsProbe);
        _outage.RecordSuccess();
        Assert.Empty(_registrations);

        _time.Advance(ServiceOutage.MinQuietTime);

        Assert.Null(Assert.Single(_registrations).Failure);
    }

    [Theory]
    [InlineData(100, 0)] // ten clients a second leave no quiet time
    [InlineData(1000, 1)]
    [InlineData(10_000, 36)] // one for each failure, which are 100 s apart
    public void Service_ThatRefusesEveryTenthConnection_ForAnHour_CausesFewRegistrations(int millisecondsBetweenClients, int expected)
    {
        for (var client = 0; client < 3_600_000 / millisecondsBetweenClients; client++)
        {
            if (client % 10 == 0)
                _outage.RecordClientFailure(isListening: false);
            else
                _outage.RecordSuccess();
            _time.Advance(TimeSpan.FromMilliseconds(millisecondsBetweenClients));
        }

        Assert.Equal(expected, _registrations.Count);
    }

    [Theory]
    [InlineData(true, 1)]
    [InlineData(false, 6)] // a service that really restarts is reported each time
    public void Service_ThatFailsAProbeEveryTenSeconds_IsReportedSeldomIfItIsOnlyLate(bool isTimeout, int outagesPerMinute)
    {
        for (var round = 0; round < 360; round++)
        {
            _outage.RecordClientFailure(isListening: false);
            _outage.RecordFailure("failed", isOverdue: true, isTimeout);
            _outage.RecordSuccess();
            _time.Advance(TimeSpan.FromSeconds(10));
        }

        Assert.InRange(_registrations.Count(each => each.Failure is not null), 60 * outagesPerMinute, (60 * outagesPerMinute) + 3);
    }

    [Fact]
    public void Service_ThatFailsAfterEachRecovery_IsSoonReportedOnlyOnceAMinute()
    {
        for (var (second, known) = (0, -1); second < 3600; second++)
        {
            if (known != _registrations.Count)
                _outage.RecordClientFailure(isListening: false);
            known = _registrations.Count;
            _outage.RecordSuccess();
            _time.Advance(TimeSpan.FromSeconds(1));
        }

        Assert.InRange(_registrations.Count, 59, 63);
    }

    [Fact]
    public void Recoveries_WhateverHappens_AreFiveSecondsApart_AndTheLastIsReported()
    {
        var random = TestSeed.CreateRandom();
        for (var step = 0; step < 20_000; step++)
        {
            Action[] events = [() => _outage.RecordClientFailure(random.Next(2) == 0), () => _outage.RecordFailure("refused", true), _outage.RecordSuccess];
            events[random.Next(events.Length)]();
            _time.Advance(TimeSpan.FromMilliseconds(random.Next(3000)));
        }

        _outage.RecordClientFailure(isListening: false);
        var failedAt = _time.GetUtcNow();
        _outage.RecordSuccess();
        _time.Advance(ServiceOutage.MaxQuietTime);

        var recoveries = _registrations.Where(each => each.Failure is null).Select(each => each.At).ToList();
        Assert.All(recoveries.Zip(recoveries.Skip(1)), pair => Assert.True(pair.Second - pair.First >= ServiceOutage.MinQuietTime));
        Assert.True(_registrations[^1] is (var at, null) && at >= failedAt);
    }
}
