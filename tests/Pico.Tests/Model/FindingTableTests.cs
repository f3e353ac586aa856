using Pico.Model;

namespace Pico.Tests.Model;

public sealed class FindingTableTests
{
    [Fact]
    public void Table_EveryCause_HasOneRow() =>
        Assert.Equal(Enum.GetValues<HealthCause>().Except([HealthCause.None]).Order(), FindingTable.All.Select(kind => kind.Cause).Order());

    [Fact]
    public void Labels_OfTwoRows_Differ() => Assert.Distinct(FindingTable.All.Select(kind => kind.Label));

    [Fact]
    public void WorkloadClusterFinding_OfEachRow_IsFoundByItsReason() => Assert.All(
        FindingTable.About(FindingSubject.WorkloadCluster), kind => Assert.Same(kind, WorkloadClusterFinding.Of(kind.Cause, "It is wrong.").FindKind()));

    [Fact]
    public void WorkloadClusterFinding_OfALaterVersion_LeavesTheSuspensionInEffect()
    {
        var setup = new WorkloadClusterSetup("store", IsResource: true) { IsSuspended = true, Fault = new("NotYetInvented", "It is wrong.") };

        Assert.True(setup.IsSuspendedInEffect());
    }
}
