namespace Pico.IntegrationTests.Delivery;

/// <summary>The checks find each broken promise in a short history, and accept what Pico may do.</summary>
public sealed class DeliveryChecksTests
{
    private const int Number = 7;

    private readonly List<DeliveryEvent> _events = [];

    [Theory]
    [InlineData(200, Number, false)]
    [InlineData(502, null, false)]
    [InlineData(200, Number + 1, true)]
    [InlineData(400, Stamp.Nobody, true)]
    [InlineData(200, null, true)]
    public void Answer_WithStamp_MustBeOwnOrPicosError(int status, int? stamp, bool isBroken)
    {
        Begin("GET");
        Add(2, new Answered(Number, status, stamp));

        Assert.Equal(isBroken ? [Promise.OwnAnswer] : [], Check());
    }

    [Theory]
    [InlineData("PUT", 2, false)]
    [InlineData("PUT", 3, true)]
    [InlineData("POST", 2, true)]
    public void Copies_AfterServicesClose_AreTwoIfIdempotent(string method, int copies, bool isBroken)
    {
        Begin(method);
        for (var copy = 0; copy < copies; copy++)
        {
            Add(2 + copy, new Arrived(Number, 0));
            Add(2.5 + copy, new ClosedByService(Number, 0));
        }

        Assert.Equal(isBroken ? [Promise.ArrivesOnce] : [], Check());
    }

    [Theory]
    [InlineData("GET", FaultKind.CrashServer, false)]
    [InlineData("GET", FaultKind.StallLines, true)]
    [InlineData("PUT", FaultKind.CrashServer, true)]
    [InlineData("TRACE", FaultKind.CrashAgent, true)]
    public void SecondCopy_InFault_IsAllowedOnlyForReadOnLostTunnel(string method, FaultKind fault, bool isBroken)
    {
        Begin(method);
        Add(2, new Arrived(Number, 0));
        Add(4, new Arrived(Number, 1));
        Add(5, new FaultEnded(fault, "0", TimeSpan.FromSeconds(3)));

        Assert.Equal(isBroken ? [Promise.ArrivesOnce] : [], Check());
    }

    [Fact]
    public void SecondCopy_OfReadWhileServerIsStarved_IsAllowed()
    {
        Begin("GET");
        Add(2, new Arrived(Number, 0));
        Add(7, new Arrived(Number, 1));

        Assert.Empty(Check(silentFrom: 2, silentUntil: 8));
    }

    [Theory]
    [InlineData(3, false)]
    [InlineData(5, true)]
    public void RepeatedWrite_AfterServicesClose_MustArriveBeforeItsSuccess(double arrivesAt, bool isBroken)
    {
        Begin("PUT");
        Add(2, new Arrived(Number, 0));
        Add(2.5, new ClosedByService(Number, 0));
        Add(arrivesAt, new Arrived(Number, 1));
        Add(4, new Answered(Number, 200, Number));

        Assert.Equal(isBroken ? [Promise.NoCopyAfterSuccess] : [], Check());
    }

    [Theory]
    [InlineData(Departure.Fin, 3, true)]
    [InlineData(Departure.Reset, 1.2, true)]
    [InlineData(Departure.Fin, 1.4, false)]
    [InlineData(Departure.HalfClose, 3, false)]
    [InlineData(Departure.Reset, 5.5, false)]
    public void Arrival_AfterOutage_IsBrokenIfClientHadClearlyLeft(Departure how, double leftAt, bool isBroken)
    {
        LeaveInOutage("POST", how, leftAt);

        Assert.Equal(isBroken ? [Promise.NoWorkAfterLeaving] : [], Check());
    }

    [Theory]
    [InlineData(0.9, 2.9)]
    [InlineData(2.9, 5.9)]
    public void Arrival_AfterOutageInWhichServerWasStarved_IsAllowed(double silentFrom, double silentUntil)
    {
        LeaveInOutage("POST", Departure.Fin, leftAt: 3);

        Assert.Empty(Check(silentFrom, silentUntil));
    }

    [Fact]
    public void Arrival_AfterOutageOfOneOfTwoReplicas_IsAllowed()
    {
        LeaveInOutage("POST", Departure.Reset, leftAt: 3, replicas: 2);

        Assert.Empty(Check());
    }

    [Theory]
    [InlineData("GET", false)]
    [InlineData("POST", true)]
    public void Arrival_AfterOutageBehindStalledLine_IsAllowedIfItCanTravelWithItsOpen(string method, bool isBroken)
    {
        LeaveInOutage(method, Departure.Reset, leftAt: 3);
        Add(6.5, new FaultEnded(FaultKind.StallLines, "0", TimeSpan.Zero));

        Assert.Equal(isBroken ? [Promise.NoWorkAfterLeaving] : [], Check());
    }

    private void Add(double seconds, DeliveryEvent happened) => _events.Add(happened with { At = TimeSpan.FromSeconds(seconds) });

    private void Begin(string method, int replicas = 1)
    {
        Add(1, new Began(new(Number, method, Server: 0, new("web", replicas, IsHttp2: false))));
        Add(1.01, new Wrote(Number));
    }

    private void LeaveInOutage(string method, Departure how, double leftAt, int replicas = 1)
    {
        Begin(method, replicas);
        Add(leftAt, new Left(Number, how));
        Add(6, new OutageEnds(0, IsOfAgent: false, From: TimeSpan.Zero));
        Add(7, new Arrived(Number, 0));
    }

    /// <summary>Adds the server's pulses for ten seconds, except while it is silent, and returns the broken promises.</summary>
    private Promise[] Check(double silentFrom = 0, double silentUntil = 0)
    {
        var times = Enumerable.Range(0, 50).Select(pulse => pulse * 0.2);
        foreach (var time in times.Where(time => time < silentFrom || time >= silentUntil))
            Add(time + 0.001, new Pulse(Pulse.NameServer(0), TimeSpan.FromSeconds(time)));
        return [.. new DeliveryChecks([.. _events.OrderBy(happened => happened.At)]).FindViolations().Select(violation => violation.Promise)];
    }
}
