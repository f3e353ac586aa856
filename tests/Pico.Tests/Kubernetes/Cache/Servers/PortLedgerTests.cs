using Pico.Core;
using Pico.Kubernetes.Cache.Servers;

namespace Pico.Tests.Kubernetes.Cache.Servers;

public sealed class PortLedgerTests
{
    private static readonly HashSet<int> NoneBound = [];
    private static readonly PortRange Two = new(20000, 20001);

    private readonly TestClock _time = new();
    private readonly PortLedger _ledger;

    public PortLedgerTests() => _ledger = new(_time);

    [Fact]
    public void Assign_FromManyThreads_GivesEachPortOnce()
    {
        var range = new PortRange(20000, 20999);

        var ports = Enumerable.Range(0, 1000).AsParallel().Select(i => _ledger.Assign($"e{i}", range, NoneBound)!.Value).ToArray();

        Assert.Equal(Enumerable.Range(20000, 1000), ports.Order());
        Assert.Null(_ledger.Assign("late", range, NoneBound));
    }

    [Fact]
    public void FreedPort_IsReused_OnlyAfterTheQuarantineAndWhenNoServerHasIt()
    {
        _ledger.Note("balancer", PortRecord.Other, 20000);
        _ledger.Note("old", PortRecord.Service, 20001);
        _ledger.Note("old", PortRecord.Service);
        Assert.Null(_ledger.Assign("new", Two, NoneBound));

        _time.Advance(PortLedger.Quarantine);

        Assert.Null(_ledger.Assign("new", Two, new HashSet<int> { 20001 }));
        Assert.Equal(20001, _ledger.Assign("new", Two, NoneBound));
    }

    [Theory]
    [InlineData(20000, true)]
    [InlineData(20001, false)] // it was corrected, which the ledger has not been told yet
    public void Service_LeadsToAnothersPort_OnlyIfItStillHasThatPort(int port, bool isMisled)
    {
        _ledger.Note("new", PortRecord.Service, 20000);
        _ledger.Note("new", PortRecord.Status, 20000);
        _ledger.Note("restored", PortRecord.Service, 20000);
        _ledger.Note("copy", PortRecord.Other, 20000);

        Assert.Equal(isMisled, _ledger.LeadsToAnother("restored", [port]));
        Assert.Equal(isMisled, _ledger.LeadsPast("copy", [port], original: "restored"));
    }

    [Fact]
    public void Port_InAServiceAndInAnothersStatus_StaysWithTheService()
    {
        _ledger.Note("a", PortRecord.Status, 20000);
        _ledger.Note("b", PortRecord.Service, 20000);

        Assert.Equal(20001, _ledger.Assign("a", Two, NoneBound));
        Assert.Equal(20000, _ledger.Assign("b", Two, NoneBound));
    }

    [Fact]
    public void Service_EditedWhileTheRangeIsUnknown_DoesNotMoveThePort()
    {
        _ledger.Note("a", PortRecord.Status, 20000);
        _ledger.Note("a", PortRecord.Service, 8003);

        Assert.Equal(20000, _ledger.Assign("a", null, NoneBound));
    }

    [Fact]
    public void Port_MovesOnlyWhenTheRangeIsKnownToExcludeIt()
    {
        _ledger.Note("a", PortRecord.Service, 25000);

        Assert.Equal(25000, _ledger.Assign("a", null, NoneBound));
        Assert.Null(_ledger.Assign("b", null, NoneBound));
        var moved = _ledger.Assign("a", Two, NoneBound);
        Assert.InRange(moved!.Value, 20000, 20001);
        Assert.Equal(moved, _ledger.Assign("a", Two, NoneBound));
    }
}
