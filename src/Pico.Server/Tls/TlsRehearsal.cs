using System.IO.Pipelines;
using System.Net.Security;
using System.Security.Cryptography.X509Certificates;

namespace Pico.Server.Tls;

/// <summary>Runs one handshake in memory for each port with TLS. OpenSSL builds its context and loads its algorithms during the first one, and no client should wait for that.</summary>
internal sealed class TlsRehearsal(TimeProvider time)
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(5);

    private readonly List<SslServerAuthenticationOptions> _ports = [];

    /// <summary>Adds a port while the server starts.</summary>
    public void Add(SslStreamCertificateContext certificate, List<SslApplicationProtocol> protocols) =>
        _ports.Add(new() { ServerCertificateContext = certificate, ApplicationProtocols = protocols });

    /// <summary>Returns how many handshakes succeeded. A failed one only leaves the work to the first client.</summary>
    public async Task<int> RunAsync()
    {
        using var patience = new CancellationTokenSource(Patience, time);
        var handshakes = _ports.Select(port => ShakeAsync(port, patience.Token)).ToArray();
        await Task.WhenAll(handshakes).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _ports.Clear();
        return handshakes.Count(handshake => handshake.IsCompletedSuccessfully);
    }

    private static async Task ShakeAsync(SslServerAuthenticationOptions port, CancellationToken cancellationToken)
    {
        var (there, back) = (new Pipe(), new Pipe());
        await using var server = new SslStream(new PipeStream(new Ends(there.Reader, back.Writer)));
        await using var client = new SslStream(new PipeStream(new Ends(back.Reader, there.Writer)));
        var options = new SslClientAuthenticationOptions
        {
            ApplicationProtocols = port.ApplicationProtocols,
            CertificateChainPolicy = new() { TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = X509RevocationMode.NoCheck, DisableCertificateDownloads = true },
            RemoteCertificateValidationCallback = (_, certificate, _, _) => port.ServerCertificateContext!.TargetCertificate.Equals(certificate),
        };
        await Task.WhenAll(server.AuthenticateAsServerAsync(port, cancellationToken), client.AuthenticateAsClientAsync(options, cancellationToken));
    }

    private sealed record Ends(PipeReader Input, PipeWriter Output) : IDuplexPipe;
}
