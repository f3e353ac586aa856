using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Microsoft.Extensions.Time.Testing;
using Pico.Server.Tls;

namespace Pico.Tests.Server;

public sealed class TlsRehearsalTests
{
    [Fact]
    public async Task Run_WithACertificateThatNobodyTrusts_CompletesTheHandshake()
    {
        var time = new FakeTimeProvider();
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using var certificate = new CertificateRequest("CN=example.com", key, HashAlgorithmName.SHA256).CreateSelfSigned(time.Start, time.Start.AddDays(1));
        var rehearsal = new TlsRehearsal(time);
        rehearsal.Add(SslStreamCertificateContext.Create(certificate, null, offline: true), [SslApplicationProtocol.Http11]);

        Assert.Equal(1, await rehearsal.RunAsync().WaitAsync(TimeSpan.FromMinutes(1)));
    }
}
