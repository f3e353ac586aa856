using System.Globalization;
using Pico.Benchmarks.Processes;

namespace Pico.Benchmarks.Scale.Controller;

/// <summary>How the chart runs the controller.</summary>
/// <param name="Arguments">The container's arguments, with addresses and a kubeconfig for this machine.</param>
/// <param name="MemoryLimit">The container's limit, in bytes.</param>
internal sealed record ChartController(string[] Arguments, long MemoryLimit)
{
    private static readonly TimeSpan SyncPatience = TimeSpan.FromMinutes(10);

    /// <summary>Reads the installed Deployment.</summary>
    public static async Task<ChartController> ReadAsync(ControlPlane plane, CancellationToken cancellationToken)
    {
        var deployment = await plane.GetAsync("/apis/apps/v1/namespaces/pico/deployments/pico-controller", cancellationToken);
        var container = deployment["spec"]!["template"]!["spec"]!["containers"]![0]!;
        string[] arguments =
        [
            .. container["args"]!.AsArray().GetValues<string>().Where(argument => !argument.Contains("bind-addr=", StringComparison.Ordinal)),
            $"--bind-addr=127.0.0.1:{Ports.Free()}", $"--webhook.bind-addr=127.0.0.1:{plane.WebhookPort}", $"--kube-config={plane.ControllerConfig}",
            // The API server shares this machine's cores, and its pauses must not end the leader's term.
            "--leadership.lease-duration=90s", "--leadership.renew-deadline=80s",
        ];
        var mebibytes = $"{container["resources"]!["limits"]!["memory"]}".Replace("Mi", "", StringComparison.Ordinal);
        return new(arguments, long.Parse(mebibytes, CultureInfo.InvariantCulture) * 1024 * 1024);
    }

    /// <summary>Starts <paramref name="program"/>, and waits until it leads and has read the cluster. The caller ends it.</summary>
    public async Task<BackgroundProcess> StartAsync(string program)
    {
        var environment = ContainerMemory.LimitTo(MemoryLimit);
        environment["DOTNET_GCTotalPhysicalMemory"] = $"{MemoryLimit:x}";
        var leader = BackgroundProcess.StartDaemon("the controller", [program, .. Arguments], environment);
        try
        {
            await leader.WaitUntilAsync("it has read the cluster", IsSynced, SyncPatience);
            return leader;
        }
        catch
        {
            await leader.DisposeAsync();
            throw;
        }

        Task<bool> IsSynced(CancellationToken _) => Task.FromResult(leader.Log.Contains("Caches are synced", StringComparison.Ordinal));
    }
}
