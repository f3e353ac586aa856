using Microsoft.Extensions.Logging;
using Pico.Core;
using Pico.Core.Files;
using Pico.Kubernetes.Settings;

namespace Pico.Kubernetes.Injector.Certificates;

/// <summary>A certificate that is given in files, and exchanged there (cert-manager does so): read every few seconds.</summary>
internal sealed partial class CertificateFiles(WebhookOptions options, ServingCertificate serving, TimeProvider time, ILogger logger)
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(10);

    public async Task RunAsync(CancellationToken stop)
    {
        Read();
        using var watcher = new FileWatcher(Interval, time, Read);
        await Task.Delay(Timeout.InfiniteTimeSpan, time, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private void Read()
    {
        try
        {
            serving.Use(InputFile.Decode(InputFile.ReadBytes(options.CertificateFile)), InputFile.Decode(InputFile.ReadBytes(options.KeyFile)));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            LogUnreadable(options.CertificateFile, Cause.Of(e));
        }
    }

    [LoggerMessage(6411, LogLevel.Warning, "The webhook's certificate in {File} cannot be read: {Reason}")]
    private partial void LogUnreadable(string file, string reason);
}
