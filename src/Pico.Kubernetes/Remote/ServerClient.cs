using System.Net;
using System.Net.Http.Json;
using System.Security.Cryptography.X509Certificates;
using Pico.Resilience;

namespace Pico.Kubernetes.Remote;

/// <summary>
/// Asks a server's admin port about its ports. With TLS the certificate is pinned, because pods are dialled by address and the controller does not know
/// the authority. Token and certificate are read again when they are needed, since the kubelet renews both.
/// </summary>
internal sealed class ServerClient : IDisposable
{
    private const int MaxAnswer = 16 * 1024 * 1024;
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(3);

    private readonly Lock _lock = new();
    private readonly RemoteOptions _options;
    private readonly TimeLimit _limit;
    private readonly HttpClient _http;

    // A renewed Secret reaches pods at different times, so the previous certificate counts too. Under _lock.
    private (byte[] Current, byte[] Previous) _pinned = ([], []);

    public ServerClient(RemoteOptions options, TimeProvider time)
    {
        _options = options;
        _limit = new(Patience, time);
        _http = new(new SocketsHttpHandler
        {
            UseProxy = false,
            UseCookies = false,
            AllowAutoRedirect = false,
            ConnectTimeout = Patience,
            SslOptions =
            {
                CertificateChainPolicy = new() { TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = X509RevocationMode.NoCheck, DisableCertificateDownloads = true },
                RemoteCertificateValidationCallback = (_, certificate, _, _) => certificate is not null && IsPinned(certificate.GetRawCertData()),
            },
        })
        {
            MaxResponseContentBufferSize = MaxAnswer,
        };
    }

    /// <summary>The server's answer. Throws if it gives none within 3 s.</summary>
    public Task<ServerAnswer> AskAsync(IPEndPoint admin, CancellationToken stop) =>
        _limit.RunAsync(token => ReadAsync(admin, token), $"no answer within {Patience.TotalSeconds} s", stop);

    /// <inheritdoc/>
    public void Dispose() => _http.Dispose();

    private async Task<ServerAnswer> ReadAsync(IPEndPoint admin, CancellationToken stop)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, $"{(_options.CertificateFile.Length > 0 ? "https" : "http")}://{admin}/status/ports");
        if (_options.TokenFile.Length > 0)
            request.Headers.Authorization = new("Bearer", (await File.ReadAllTextAsync(_options.TokenFile, stop)).Trim());
        using var response = await _http.SendAsync(request, stop);
        if (response.StatusCode == HttpStatusCode.NotFound)
            return new(null, []); // a version without the route
        var answer = await response.EnsureSuccessStatusCode().Content.ReadFromJsonAsync(ServerAnswerJson.Default.ServerAnswer, stop);
        return answer?.Items?.All(i => i?.Endpoint is not null) == true ? answer : throw new InvalidDataException("the answer is no list of ports");
    }

    private bool IsPinned(ReadOnlySpan<byte> presented)
    {
        lock (_lock)
        {
            using var expected = X509Certificate2.CreateFromPem(File.ReadAllText(_options.CertificateFile));
            if (!expected.RawDataMemory.Span.SequenceEqual(_pinned.Current))
                _pinned = (expected.RawData, _pinned.Current);
            return presented.SequenceEqual(_pinned.Current) || presented.SequenceEqual(_pinned.Previous);
        }
    }
}
