using System.Text.Json.Nodes;
using Pico.ClusterTests.Fixtures;
using static Pico.ClusterTests.Remote.RemoteScene;

namespace Pico.ClusterTests.Remote;

/// <summary>Waits for the end of sessions whose access is withdrawn.</summary>
internal static class SessionEnd
{
    /// <summary>Reports the time from the change of the object <paramref name="changed"/> until <paramref name="sessions"/> prints "ended".</summary>
    public static async Task AwaitAsync(Kubectl kubectl, string changed, Func<Task> withdraw, BackgroundProcess sessions)
    {
        await using var open = sessions;
        using var deadline = Deadline.After(Patience);
        await using var changes = kubectl.WatchAsync(Home, changed, deadline.Token).GetAsyncEnumerator(deadline.Token);
        await changes.MoveNextAsync();
        var before = Content(Assert.Single(changes.Current));
        Assert.DoesNotContain("ended", sessions.Log, StringComparison.Ordinal);

        var withdrawing = withdraw();
        while (await changes.MoveNextAsync() && changes.Current is [var present] && Content(present) == before)
            continue;
        var start = TimeProvider.System.GetTimestamp();
        await Eventually.TrueAsync($"{changed} has ended the sessions", Patience, () => sessions.Log.Contains("ended", StringComparison.Ordinal));

        Report($"{changed}: the sessions have ended {TimeProvider.System.GetElapsedTime(start).TotalSeconds:F2} s after the change");
        await withdrawing;
    }

    private static string Content(JsonNode item) => $"{item["spec"] ?? item["data"]}";
}
