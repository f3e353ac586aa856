using k8s.Models;
using Microsoft.Extensions.Logging;
using Pico.Kubernetes.Resources;
using Pico.Kubernetes.Resources.Client;
using Pico.Kubernetes.Settings;
using Pico.Kubernetes.Watching;

namespace Pico.Kubernetes.AgentPods;

/// <summary>The API server's version, asked for again from time to time, since clusters are upgraded under a running controller.</summary>
internal sealed partial class ApiVersion(KubeClient client, TimeProvider time, ILogger logger)
{
    /// <summary>Stands for any version without native sidecars.</summary>
    public static readonly ServerVersion Oldest = new(1, 0);

    private const int NodesPerPage = 100;

    // Kubelets may be three minor versions behind the API server. From this version on, all of them have native sidecars.
    private static readonly ServerVersion NativeOnAllNodes = new(1, 32);
    private static readonly TimeSpan Interval = TimeSpan.FromMinutes(5);
    private readonly TaskCompletionSource _known = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Completes when it is known for the first time.</summary>
    public Task Known => _known.Task;

    /// <summary>Until it is known: a version without native sidecars, which any has what it takes for.</summary>
    public ServerVersion Current { get; private set; } = Oldest;

    /// <summary>How agents are added to pods.</summary>
    public SidecarMode Mode { get; init; }

    /// <summary>The version that decides whether agents are native sidecars: by <see cref="Mode"/> the oldest kubelet's, the API server's, or one without them.</summary>
    public ServerVersion ForSidecars { get; private set; } = Oldest;

    public async Task RunAsync(CancellationToken stop)
    {
        var asking = KubeRetries.Asking.Pipeline(time, (e, _) => LogFailed(e.Message));
        try
        {
            while (true)
            {
                await asking.ExecuteAsync(AskAsync, stop);
                await Task.Delay(Interval, time, stop);
            }
        }
        catch (OperationCanceledException)
        {
            // Asked for.
        }
    }

    private async ValueTask AskAsync(CancellationToken stop)
    {
        var version = await client.GetVersionAsync(stop);
        var forSidecars = Mode switch
        {
            SidecarMode.Container => Oldest,
            SidecarMode.Auto when version.HasNativeSidecars && version.CompareTo(NativeOnAllNodes) < 0 => await OldestKubeletAsync(version, stop),
            _ => version,
        };
        if (version != Current || forSidecars.HasNativeSidecars != ForSidecars.HasNativeSidecars)
            LogVersion(version, forSidecars.HasNativeSidecars ? "sidecar containers" : "plain containers");
        (Current, ForSidecars) = (version, forSidecars);
        _known.TrySetResult();
    }

    private async Task<ServerVersion> OldestKubeletAsync(ServerVersion oldest, CancellationToken stop)
    {
        try
        {
            var next = "";
            do
            {
                var page = await client.ReadPageAsync(ResourceTypes.Nodes, new ListQuery(), NodesPerPage, next, NoteKubelet, stop);
                next = page.ContinueProperty;
            }
            while (!string.IsNullOrEmpty(next));
        }
        catch (KubeApiException e) when (e.IsForbidden)
        {
            if (!Known.IsCompleted)
                LogNodesUnknown(e.Message);
        }
        catch (Exception e) when (!stop.IsCancellationRequested)
        {
            // The webhook must not wait for the list of nodes. The last decision stands.
            LogNodesUnknown(e.Message);
            return ForSidecars;
        }

        return oldest;

        void NoteKubelet(V1Node node)
        {
            if (OfKubelet(node.Status?.NodeInfo?.KubeletVersion) is { } version && version.CompareTo(oldest) < 0)
                oldest = version;
        }
    }

    // Such as v1.28.15-eks-aeac579.
    private static ServerVersion? OfKubelet(string? text) =>
        Version.TryParse(text?.TrimStart('v').Split('-', '+')[0], out var version) ? new ServerVersion(version.Major, version.Minor) : null;

    [LoggerMessage(6303, LogLevel.Warning,
        "Cannot list nodes to check their versions. If any kubelet is older than 1.29, set --agent.sidecar-mode container. Cause: {Reason}")]
    private partial void LogNodesUnknown(string reason);

    [LoggerMessage(6301, LogLevel.Information, "Detected Kubernetes {Version}; agents are injected as {Form}")]
    private partial void LogVersion(ServerVersion version, string form);

    [LoggerMessage(6302, LogLevel.Warning, "Cannot get the API server's version: {Reason}")]
    private partial void LogFailed(string reason);
}
