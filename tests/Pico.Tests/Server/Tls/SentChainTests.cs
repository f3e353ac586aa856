using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Microsoft.Extensions.Logging;
using Pico.Agent.Endpoints;
using Pico.Agent.Net;
using Pico.Server.Tls;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Server;

namespace Pico.Tests.Server.Tls;

/// <summary>A certificate from a new root, which an old root has signed too, in files as people put them together.</summary>
public sealed class SentChainTests : IDisposable
{
    private static readonly DateTimeOffset Now = PacedClock.Shared.GetUtcNow();

    private readonly RecordingLogger _log = new();
    private readonly TlsFolder _folder = new();
    private readonly TestAuthority _old = new("old");
    private readonly TestAuthority _new = new("new");
    private readonly TestAuthority _issuing;
    private readonly Dictionary<string, X509Certificate2> _named;

    public SentChainTests()
    {
        _issuing = new("issuing", _new);
        _named = new()
        {
            ["own"] = _issuing.Issue("pico.test"),
            ["issuing"] = _issuing.Certificate,
            ["new"] = _new.Certificate,
            ["old"] = _old.Certificate,
            ["cross"] = _old.CrossSign(_new, Now.AddDays(20)),
        };
    }

    [Theory]
    [InlineData("issuing cross", "")]
    [InlineData("cross issuing", "")]
    [InlineData("issuing new cross", "")]
    [InlineData("issuing cross new old issuing", "")]
    [InlineData("issuing cross", "new")]
    public async Task BothSides_WithACrossSignedCertificate_AreTrustedByTheOldRoot(string chain, string alsoForClients)
    {
        _folder.Write(_named["own"], Named(chain));
        _folder.WriteClientCa([_old.Certificate, .. Named(alsoForClients)]);
        using var port = Start();
        var caFile = CertificateFiles.WriteChain(_folder.Path, "old.crt", _old.Certificate);
        var settings = new TlsSettings { CaFile = caFile, CertificateFile = _folder.CertificateFile, KeyFile = _folder.KeyFile };
        using var service = new Fixtures.Agent.TestService();
        using var client = new TcpClient();
        await client.ConnectAsync("127.0.0.1", service.Port, TestContext.Current.CancellationToken);

        var accepting = TestTls.AcceptAsync(await service.Connections.Reader.ReadAsync(TestContext.Current.CancellationToken), port.OfHandshake([]));
        await using var near = await TlsClient.AuthenticateAsync(client.GetStream(), "pico.test", settings, TestContext.Current.CancellationToken);
        await using var far = await accepting;

        Assert.True(far.IsMutuallyAuthenticated);
        Assert.Equal(["CN=new", "CN=old"], port.Current.Certificate.IntermediateCertificates.Select(one => one.Issuer));
        Assert.Empty(Warnings());
    }

    [Fact]
    public void Client_WithACertificate_StillChecksTheServerAsTheFrameworkWould()
    {
        _folder.Write(_named["own"], Named("issuing"));

        var policy = TlsClient.Options("pico.test", new() { CertificateFile = _folder.CertificateFile, KeyFile = _folder.KeyFile }).CertificateChainPolicy!;

        Assert.Equal(X509ChainTrustMode.System, policy.TrustMode);
        Assert.Equal(new SslClientAuthenticationOptions().CertificateRevocationCheckMode, policy.RevocationMode);
    }

    [Fact]
    public void Certificate_OutsideOfTheChain_IsNamed()
    {
        _folder.Write(_named["own"], _issuing.Certificate, _old.Issue("stray"));

        using var port = Start();

        Assert.Contains("certificate stray, issued by CN=old, is not sent", Assert.Single(Warnings()), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("http://ca.test/issuing.cer", "", LogLevel.Warning)]
    [InlineData(null, "", LogLevel.Information)]
    [InlineData("http://ca.test/issuing.cer", "issuing", null)]
    public void Certificate_WithoutItsIssuer_IsAWarning_IfClientsCouldHideThat(string? address, string chain, LogLevel? level)
    {
        _folder.Write(_issuing.Issue("pico.test", issuerAddress: address), Named(chain));

        using var port = Start();

        var said = _log.Messages.Where(line => line.Message.Contains("the certificate of the issuer CN=issuing", StringComparison.Ordinal));
        Assert.Equal(level, said.Select(line => (LogLevel?)line.Level).SingleOrDefault());
    }

    [Fact]
    public void CrossSignedCertificate_ThatHasExpired_IsNamedWithItsOwnDates()
    {
        var cross = _old.CrossSign(_new, Now.AddDays(-1));
        _folder.Write(_named["own"], _issuing.Certificate, cross);

        using var port = Start();

        var dates = $"from {cross.NotBefore.ToUniversalTime():u} until {cross.NotAfter.ToUniversalTime():u}";
        Assert.EndsWith($"CN=new in the chain, issued by CN=old, has expired; it is valid {dates}.", Assert.Single(Warnings()), StringComparison.Ordinal);
    }

    [Fact]
    public void ClientCa_InAFormThatIsNotRead_IsNamed_AndNotTrusted()
    {
        _folder.Write(_named["own"], _issuing.Certificate);
        _folder.WriteClientCa(_old.Certificate);
        File.AppendAllText(_folder.ClientCaFile, PemEncoding.WriteString("TRUSTED CERTIFICATE", _new.Certificate.RawData));

        using var port = Start();

        Assert.Contains("(TRUSTED CERTIFICATE) is ignored; convert it with 'openssl x509", Assert.Single(Warnings()), StringComparison.Ordinal);
        Assert.Equal("CN=old", Assert.Single(port.Current.ClientPolicy!.CustomTrustStore).Subject);
    }

    public void Dispose()
    {
        _log.Dispose();
        _folder.Dispose();
        _issuing.Dispose();
        _new.Dispose();
        _old.Dispose();
    }

    private X509Certificate2[] Named(string names) => [.. names.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(name => _named[name])];

    private PortTls Start()
    {
        var options = new TlsOptions();
        _folder.Set(options);
        return new PortTls("port.tls", options, entersWithout: false, PacedClock.Shared, _log);
    }

    private string[] Warnings() => [.. _log.Messages.Where(line => line.Level == LogLevel.Warning).Select(line => line.Message)];
}
