using System.Security.Cryptography;
using System.Text;
using k8s.Models;
using Microsoft.Extensions.Logging;
using Pico.Kubernetes.Cache;
using Pico.Kubernetes.Resources;
using Pico.Kubernetes.Resources.Client;
using Pico.Kubernetes.Settings;
using Pico.Kubernetes.Watching;

namespace Pico.Kubernetes.Controller;

/// <summary>Makes the servers' gossip key if there is none, since a tool that only renders the chart cannot. It never reads or changes a key.</summary>
internal sealed partial class GossipKeyMaker(KubeClient client, ControllerOptions options, TimeProvider time, ILogger logger)
{
    private const int KeyBytes = 32;

    /// <summary>Completes when the Secret exists.</summary>
    public async Task RunAsync(CancellationToken stop) =>
        await KubeRetries.Asking.Pipeline(time, (e, _) => LogFailed(options.GossipKeySecret, e.Message)).ExecuteAsync(CreateAsync, stop);

    private async ValueTask CreateAsync(CancellationToken stop)
    {
        var secret = new V1Secret
        {
            ApiVersion = ResourceTypes.Secrets.ApiVersion,
            Kind = ResourceTypes.Secrets.Kind,
            Metadata = new V1ObjectMeta { Name = options.GossipKeySecret, NamespaceProperty = options.Namespace, Labels = PicoNames.MadeBy(Release.NameOf(options)) },
            Data = new Dictionary<string, byte[]> { [options.GossipKeyEntry] = Encoding.ASCII.GetBytes(Convert.ToBase64String(RandomNumberGenerator.GetBytes(KeyBytes))) },
        };
        try
        {
            await client.CreateAsync(ResourceTypes.Secrets, secret, stop);
            LogMade(options.GossipKeySecret);
        }
        catch (KubeApiException e) when (e.Reason == "AlreadyExists")
        {
            // Helm, the user or an earlier leader has made it.
        }
    }

    [LoggerMessage(6561, LogLevel.Information, "Generated the gossip key in the Secret {Secret}")]
    private partial void LogMade(string secret);

    [LoggerMessage(6562, LogLevel.Warning,
        "Cannot create the Secret {Secret} for the gossip key; will retry. If it does not already exist, the servers will wait for it. Cause: {Reason}")]
    private partial void LogFailed(string secret, string reason);
}
