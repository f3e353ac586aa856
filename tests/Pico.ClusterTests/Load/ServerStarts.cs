using System.Text.Json.Nodes;
using Pico.ClusterTests.Fixtures;

namespace Pico.ClusterTests.Load;

/// <summary>How the servers of the shared installation have started.</summary>
internal static class ServerStarts
{
    /// <summary>What a new server says while it holds up a rollout.</summary>
    public const string Paused = "The rollout is paused";

    /// <summary>What the status says of a server that gossip does not reach.</summary>
    public const string NoMember = "is Ready in Kubernetes, but has not been a member";

    /// <summary>Fails if a ready server has paused a rollout, or if its status misses a member. Reports how long each took to become ready.</summary>
    public static async Task AssertUnhinderedAsync(PicoRelease pico, string start, params string[] except)
    {
        var all = await pico.Kubectl.ListAsync(PicoRelease.Namespace, PicoRelease.ServerPods);
        var pods = all.Where(pod => PicoRelease.IsReady(pod) && !except.Contains(NameOf(pod))).ToList();
        Assert.NotEmpty(pods);
        foreach (var name in pods.Select(NameOf))
        {
            Assert.DoesNotContain(Paused, await ReadLogAsync(pico, name), StringComparison.Ordinal);
            await using var admin = await PodPort.ForwardAsync(pico.Kubectl, PicoRelease.Namespace, $"pod/{name}", 8003);
            using var status = await admin.Http.GetAsync("/status?scope=cluster", TestContext.Current.CancellationToken);
            Assert.DoesNotContain(NoMember, await status.Content.ReadAsStringAsync(TestContext.Current.CancellationToken), StringComparison.Ordinal);
        }

        TestContext.Current.SendDiagnosticMessage($"{start}: the servers were ready after {string.Join(", ", pods.Select(SecondsUntilReady))} s");
    }

    public static Task<string> ReadLogAsync(PicoRelease pico, string pod) => pico.Kubectl.RunAsync("logs", pod, "--namespace", PicoRelease.Namespace);

    public static string NameOf(JsonNode pod) => $"{pod["metadata"]!["name"]}";

    private static double SecondsUntilReady(JsonNode pod)
    {
        var started = (DateTimeOffset)pod["status"]!["containerStatuses"]![0]!["state"]!["running"]!["startedAt"]!;
        return ((DateTimeOffset)Conditions.Find(pod, "Ready")!["lastTransitionTime"]! - started).TotalSeconds;
    }
}
