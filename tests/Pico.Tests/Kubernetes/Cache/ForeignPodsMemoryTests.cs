using System.Globalization;
using System.Text;
using System.Web;
using Microsoft.Extensions.Logging.Abstractions;
using Pico.Kubernetes.Cache;
using Pico.Kubernetes.Settings;
using Pico.Tests.Fixtures.Kubernetes;

namespace Pico.Tests.Kubernetes.Cache;

/// <summary>What pods that do not use Pico cost the leader. Runs alone: it counts what the process holds.</summary>
[Collection(nameof(Alone))]
public sealed class ForeignPodsMemoryTests(ITestOutputHelper output)
{
    /// <summary>One reference for each pod would be more.</summary>
    private const long Margin = 512 * 1024;

    [Fact(Timeout = 300_000)]
    public async Task RetainedMemory_DuringAndAfterTheList_DoesNotFollowThePods()
    {
        await MeasureAsync(1_500); // fills the process's own caches
        var few = await MeasureUndisturbedAsync(1_500);
        var many = await MeasureUndisturbedAsync(150_000);

        Assert.InRange(many.AtLastPage, long.MinValue, few.AtLastPage + Margin);
        Assert.InRange(many.Afterwards, long.MinValue, few.Afterwards + Margin);
    }

    // string.Join or an interpolation would leave 1 MiB in the shared array pool for each thread, which would count as retained.
    private static HttpResponseMessage Page(int first, int end, bool isLast)
    {
        var next = isLast ? "" : $"{end}";
        var page = new StringBuilder($$"""{"metadata": {"resourceVersion": "100", "continue": "{{next}}"}, "items": [""");
        page.AppendJoin(',', Enumerable.Range(first, end - first).Select(Pod)).Append("]}");
        return new() { Content = new StringContent(page.ToString()) };
    }

    // Only the first pod has an agent.
    private static string Pod(int number) => $$$"""
        {"metadata": {"namespace": "team-{{{number / 15}}}", "name": "pod-{{{number}}}",
                      "labels": {"{{{(number == 0 ? "pico.dev/agent" : "app")}}}": "sidecar"}},
         "spec": {"containers": [{"name": "app", "image": "app:{{{number}}}"}]}, "status": {"phase": "Running"}}
        """;

    // The runtime trims the pools that earlier tests have filled, which would hide as much retained memory.
    private async Task<(long AtLastPage, long Afterwards)> MeasureUndisturbedAsync(int pods)
    {
        var retained = await MeasureAsync(pods);
        while (Math.Min(retained.AtLastPage, retained.Afterwards) < -Margin / 4)
            retained = await MeasureAsync(pods);
        return retained;
    }

    private async Task<(long AtLastPage, long Afterwards)> MeasureAsync(int pods)
    {
        using var api = new FakeApiServer();
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(TestContext.Current.CancellationToken);
        var (time, options) = (new TestClock(), new ControllerOptions { Namespace = "pico" });
        using var client = api.Connect(time);
        var view = new ClusterView(client, options, new(client, options, time, NullLogger.Instance), time, NullLogger.Instance);
        var atLastPage = 0L;
        api.Intercept = ListPods;
        var before = GC.GetTotalMemory(forceFullCollection: true);

        var running = view.RunAsync(stop.Token);
        await view.Synced.WaitAsync(stop.Token);
        await api.WaitAsync(static api => api.Count("GET /api/v1/pods?watch=true") == 1, "it watches pods");

        var afterwards = GC.GetTotalMemory(forceFullCollection: true);
        Assert.Equal("pod-0", Assert.Single(view.Pods.All()).Key.Name);
        await stop.CancelAsync();
        await running;
        output.WriteLine($"{pods:N0} pods: {(atLastPage - before) / 1024:N0} KiB at the last page, {(afterwards - before) / 1024:N0} KiB afterwards");
        return (atLastPage - before, afterwards - before);

        HttpResponseMessage? ListPods(HttpRequestMessage request)
        {
            var query = HttpUtility.ParseQueryString(request.RequestUri!.Query);
            if (request.RequestUri.AbsolutePath != "/api/v1/pods" || query["limit"] is not { } limit)
                return null;
            var first = int.Parse(query["continue"] ?? "0", CultureInfo.InvariantCulture);
            var end = Math.Min(pods, first + int.Parse(limit, CultureInfo.InvariantCulture));
            if (end == pods)
                atLastPage = GC.GetTotalMemory(forceFullCollection: true);
            return Page(first, end, isLast: end == pods);
        }
    }
}
