using System.Security.Cryptography;

namespace Pico.Kubernetes.Resources.Client;

/// <summary>
/// Sends requests with the certificates that hold now, since a cluster replaces its authority and its clients' certificates while Pico runs.
/// When they have changed, new requests get a new pool of connections. Running watches stay on the old one.
/// </summary>
/// <param name="settings">Has the first certificates, and reads the later ones.</param>
/// <param name="createPool">Makes a pool that uses the given certificates.</param>
/// <param name="time">The clock.</param>
internal sealed class RenewingHandler(KubeSettings settings, Func<KubeCertificates, HttpMessageHandler> createPool, TimeProvider time) : HttpMessageHandler
{
    /// <summary>A request reads the certificates again if the last reading is this old.</summary>
    public static readonly TimeSpan ReadInterval = TimeSpan.FromSeconds(10);

    // A file system or a plugin that hangs must not stop the requests.
    private static readonly TimeSpan ReadTimeout = TimeSpan.FromSeconds(3);

    private readonly Lock _lock = new(); // guards all fields
    private KubeCertificates _certificates = settings.Certificates;
    private HttpMessageInvoker _pool = new(createPool(settings.Certificates));
    private HttpMessageInvoker? _former; // a request may just have taken it, so it is disposed of at the next change
    private Task _reading = Task.CompletedTask;
    private Task _readOrTimedOut = Task.CompletedTask;
    private long _readAt = time.GetTimestamp();
    private bool _isDisposed;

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

    // The caller may be on a socket's thread, which must not read files.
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
            lock (_lock)
            {
                if (_isDisposed || certificates == _certificates || IsIncomplete(certificates))
                    return;
                var pool = new HttpMessageInvoker(createPool(certificates));
                _former?.Dispose();
                (_former, _pool, _certificates) = (_pool, pool, certificates);
            }
        }
        catch (Exception e) when (
            e is IOException or UnauthorizedAccessException or FormatException or CryptographicException or ArgumentException or HttpRequestException)
        {
            // A file may be half written, or a certificate may have come before its key. The last good ones stay until the next reading.
        }
    }

    // A truncated file must neither make the client anonymous, nor make it trust the system's authorities.
    private bool IsIncomplete(KubeCertificates read) =>
        IsLost(_certificates.Authorities, read.Authorities) || IsLost(_certificates.Certificate, read.Certificate) || IsLost(_certificates.Key, read.Key);

    private static bool IsLost(string? before, string? now) => !string.IsNullOrEmpty(before) && string.IsNullOrEmpty(now);
}
