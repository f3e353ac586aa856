using k8s.Models;
using Pico.Kubernetes.Discovery;
using Pico.Kubernetes.Resources;

namespace Pico.Tests.Kubernetes.Resources;

/// <summary>What a write does to a full record, and to a leftover annotation of 0.16.0.</summary>
public sealed class IdRegistryEditTests
{
    private static readonly DateTimeOffset Noon = new(2026, 1, 1, 12, 0, 0, TimeSpan.Zero);

    [Fact]
    public void FullRecord_DropsOnlyUnservedEntries_OfTheNamespaceWithMost()
    {
        var edit = new IdRegistryEdit(Fill(IdRegistryEdit.MaxSize));

        for (var number = 0; number < 100; number++)
            Assert.True(edit.TryAdd($"new-{number}", "shop", isServed: id => id.EndsWith('0')));

        Assert.InRange(edit.Removed.Count, 50, 110);
        Assert.All(edit.Removed, id => Assert.Matches("^flood-.*[1-9]$", id));
    }

    [Fact]
    public void Namespace_ThatServesAllItsIds_CannotFillTheRecordForOthers()
    {
        var edit = new IdRegistryEdit(Fill(0));
        var count = 0;
        while (edit.TryAdd($"flood-{count}", "flood", isServed: static id => id != "idle"))
            count++;

        Assert.InRange(count, 10_000, 20_000);
        Assert.All(Enumerable.Range(0, 1000), number => Assert.True(edit.TryAdd($"new-{number}", "shop", isServed: static _ => true)));
        Assert.Empty(edit.Removed);
    }

    [Fact]
    public void Record_WithRoom_DropsNothing()
    {
        var edit = new IdRegistryEdit(Fill(IdRegistryEdit.MaxSize / 2));

        Assert.True(edit.TryAdd("new", "flood", isServed: static _ => false));

        Assert.Equal("""{"new":"flood"}""", edit.ToPatch()["data"]!.ToJsonString());
    }

    [Fact]
    public void Namespace_WithTooManyWaitingIds_KeepsNoOtherWaiting()
    {
        var requests = new IdRequests();
        for (var number = 0; number < IdRequests.MaxPerNamespace; number++)
            requests.Add($"id-{number}", "flood", isAdmitted: false);

        Assert.Null(requests.Add("more", "flood", isAdmitted: false));
        Assert.NotNull(requests.Add("orders", "shop", isAdmitted: false));
    }

    [Theory]
    [InlineData(null, "")]
    [InlineData("2026-01-01T12:00:01Z", "")]
    [InlineData("2026-01-01T12:00:00Z", "null")]
    [InlineData("soon", "null")]
    public void LeftoverMigration_IsRemoved_OnceItsDeadlineHasPassed(string? deadline, string written)
    {
        var annotations = deadline is null ? null : new Dictionary<string, string> { [IdRegistry.MigrationAnnotation] = deadline };
        var edit = new IdRegistryEdit(new(new V1ConfigMap { Metadata = new() { Name = "pico-ids", Annotations = annotations } }));

        edit.RemoveExpiredMigration(Noon);

        Assert.Equal(written == "" ? null : $$"""{"pico.dev/migration-until":{{written}}}""", edit.ToPatch()["metadata"]!["annotations"]?.ToJsonString());
    }

    // One idle entry of shop, one that is shared, and the rest of flood.
    private static IdRegistry Fill(int size)
    {
        var data = new Dictionary<string, string> { ["idle"] = "shop", ["shared"] = "flood,shop" };
        var entrySize = new IdEntry("flood-00000", ["flood"]).Size;
        for (var number = 0; number < (size / entrySize) - 2; number++)
            data[$"flood-{number:D5}"] = "flood";
        return new(new V1ConfigMap { Metadata = new() { Name = "pico-ids", ResourceVersion = "7" }, Data = data });
    }
}
