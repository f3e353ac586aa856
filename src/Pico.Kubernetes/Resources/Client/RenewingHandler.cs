using System.Security.Cryptography;
using Microsoft.Extensions.Logging;

namespace Pico.Kubernetes.Resources.Client;

/// <summary>
/// Sends requests with the current certificates, since a cluster rotates its CA and client certificates while Pico runs.
/// After a change, new requests get a new connection pool. Running watches stay on the old pool.
/// </summary>
/// <param name="settings">Has the first certificates, and reads the later ones.</param>
/// <param name="createPool">Makes a pool that uses the given certificates.</param>
/// <param name="time">The clock.</param>
/// <param name="logger">Logs failed reloads.</param>
internal sealed partial class RenewingHandler(KubeSettings settings, Func<KubeCertificates, HttpMessageHandler> createPool, TimeProvider time, ILogger logger)
    : HttpMessageHandler
{
    /// <summary>A request reloads the certificates if the last reload is at least this old.</summary>
    public static readonly TimeSpan ReadInterval = TimeSpan.FromSeconds(10);

    // A file system or a plugin that hangs must not stop the requests.
    private static readonly TimeSpan ReadTimeout = TimeSpan.FromSeconds(3);

    private readonly Lock _lock = new(); // guards the pools and the start of a reload
    private KubeCertificates _certificates = settings.Certificates;
    private HttpMessageInvoker _pool = new(createPool(settings.Certificates));
    private HttpMessageInvoker? _former; // the previous pool, kept until the next change because a request may just have taken it
    private Task _reading = Task.CompletedTask;
    private Task _readOrTimedOut = Task.CompletedTask;
    private long _readAt = time.GetTimestamp();
    private bool _isDisposed;
    private string? _problem; // needs no lock, because only reloads use it and they never overlap

    /// <inheritdoc/>
    protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        await RenewIfDueAsync().WaitAsync(cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return await Volatile.Read(ref _pool).SendAsync(request, cancellationToken);
    }

    /// <inheritdoc/>
    protected override void Dispose(bool disposing)
    {
        lock (_lock)
        {
            _isDisposed = true;
            _pool.Dispose();
            _former?.Dispose();
        }

        base.Dispose(disposing);
    }

    // The reload runs on the thread pool, because the caller may be on a socket's I/O thread, which must not block on files.
    private Task RenewIfDueAsync()
    {
        lock (_lock)
        {
            if (_reading.IsCompleted && time.GetElapsedTime(_readAt) >= ReadInterval)
            {
                (_readAt, _reading) = (time.GetTimestamp(), Task.Run(RenewAsync));
                _readOrTimedOut = _reading.WaitAsync(ReadTimeout, time);
            }

            return _readOrTimedOut;
        }
    }

    private async Task RenewAsync()
    {
        try
        {
            var certificates = await settings.ReadCertificatesAsync();
            if (IsIncomplete(certificates))
                throw new FormatException("a CA, certificate or key is now empty or missing");
            lock (_lock)
            {
                if (_isDisposed || certificates == _certificates)
                    return;
                var pool = new HttpMessageInvoker(createPool(certificates));
                _former?.Dispose();
                (_former, _pool, _certificates) = (_pool, pool, certificates);
                _problem = null;
            }
        }
        catch (Exception e) when (
            e is IOException or UnauthorizedAccessException or FormatException or CryptographicException or ArgumentException or HttpRequestException)
        {
            // A file may be half written, or a certificate may have come before its key. Keep the last good certificates until the next reload.
            if (_problem != e.Message)
                LogNotRead(logger, e.Message);
            _problem = e.Message;
        }
    }

    // A truncated file must neither make the client anonymous, nor make it trust the system's authorities.
    private bool IsIncomplete(KubeCertificates read) =>
        IsLost(_certificates.Authorities, read.Authorities) || IsLost(_certificates.Certificate, read.Certificate) || IsLost(_certificates.Key, read.Key);

    private static bool IsLost(string? before, string? now) => !string.IsNullOrEmpty(before) && string.IsNullOrEmpty(now);

    [LoggerMessage(6621, LogLevel.Warning, "Cannot reload the certificates for the Kubernetes API; keeping the previous ones: {Reason}")]
    private static partial void LogNotRead(ILogger logger, string reason);
}
