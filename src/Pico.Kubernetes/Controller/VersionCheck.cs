using Microsoft.Extensions.Logging;
using Pico.Kubernetes.Resources;
using Pico.Kubernetes.Resources.Client;
using Pico.Kubernetes.Watching;

namespace Pico.Kubernetes.Controller;

/// <summary>
/// Keeps a controller unready until the API server has answered with a supported version. A chart that is only rendered cannot check that,
/// and an older Kubernetes would run a sidecar as an init container that never ends.
/// </summary>
internal sealed partial class VersionCheck(KubeClient client, TimeProvider time, ILogger logger)
{
    /// <summary>The <see cref="Problem"/> until the first answer.</summary>
    public const string NoAnswer = "the API server has not responded yet";

    private static readonly TimeSpan Interval = TimeSpan.FromMinutes(1);

    private volatile string? _problem = NoAnswer;

    /// <summary>Why the check has not passed; null once it has.</summary>
    public string? Problem => _problem;

    /// <summary>Completes when the check has passed. It asks again meanwhile, since a cluster can be upgraded under a running controller.</summary>
    public async Task WaitAsync(CancellationToken stop)
    {
        var asking = KubeRetries.Asking.Pipeline(time, (e, _) => LogFailed(e.Message));
        while (true)
        {
            var version = await asking.ExecuteAsync(async token => await client.GetVersionAsync(token), stop);
            if (version.IsSupported)
            {
                _problem = null;
                LogVersion(version);
                return;
            }

            var problem = $"Kubernetes {version} is not supported: upgrade the cluster to {ServerVersion.Oldest} or later";
            _problem = problem;
            LogUnsupported(problem);
            await Task.Delay(Interval, time, stop);
        }
    }

    [LoggerMessage(6301, LogLevel.Information, "Detected Kubernetes {Version}")]
    private partial void LogVersion(ServerVersion version);

    [LoggerMessage(6302, LogLevel.Warning, "Cannot get the API server's version: {Reason}")]
    private partial void LogFailed(string reason);

    [LoggerMessage(6309, LogLevel.Error, "{Problem}")]
    private partial void LogUnsupported(string problem);
}
