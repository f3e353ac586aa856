using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using Microsoft.Extensions.Logging;
using Pico.Server.Tls;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Server;

namespace Pico.Tests.Server.Tls;

/// <summary>What a port does with its certificate's files, over time.</summary>
public sealed class PortTlsTests : IDisposable
{
    private readonly TestClock _time = new(PacedClock.Shared.GetUtcNow());
    private readonly RecordingLogger _log = new();
    private readonly TlsFolder _folder = new();
    private readonly TestAuthority _authority = new("authority");

    [Fact]
    public void Files_Replaced_AreTakenByTheNextHandshakes()
    {
        using var before = _authority.Issue("before");
        using var after = _authority.Issue("after");
        _folder.Write(before);
        using var tls = Start();
        var (certificate, key) = (File.ReadAllText(_folder.CertificateFile), File.ReadAllText(_folder.KeyFile));

        _folder.Write(after);
        Look();
        Assert.Equal("CN=after", tls.Current.Certificate.TargetCertificate.Subject);

        // The same length, and a time in the past: the content decides.
        File.WriteAllText(_folder.CertificateFile, certificate);
        File.WriteAllText(_folder.KeyFile, key);
        File.SetLastWriteTimeUtc(_folder.CertificateFile, _time.GetUtcNow().UtcDateTime.AddDays(-1));
        File.SetLastWriteTimeUtc(_folder.KeyFile, _time.GetUtcNow().UtcDateTime.AddDays(-1));
        Look();
        Assert.Equal("CN=before", tls.Current.Certificate.TargetCertificate.Subject);
    }

    [Fact]
    public void Link_ThatIsSwung_IsSeen()
    {
        using var before = _authority.Issue("before");
        using var after = _authority.Issue("after");
        foreach (var certificate in new[] { before, after })
        {
            var version = Directory.CreateDirectory(Path.Combine(_folder.Path, certificate.Subject)).FullName;
            CertificateFiles.WriteChain(version, "tls.crt", certificate);
            CertificateFiles.WriteKey(version, "tls.key", certificate);
        }

        var data = Path.Combine(_folder.Path, "..data");
        Directory.CreateSymbolicLink(data, before.Subject);
        File.CreateSymbolicLink(_folder.CertificateFile, "..data/tls.crt");
        File.CreateSymbolicLink(_folder.KeyFile, "..data/tls.key");
        using var tls = Start();

        Directory.Delete(data);
        Directory.CreateSymbolicLink(data, after.Subject);
        Look();

        Assert.Equal("CN=after", tls.Current.Certificate.TargetCertificate.Subject);
    }

    [Fact]
    public void Files_HalfReplaced_ChangeNothingAndAreSaidOnce()
    {
        using var before = _authority.Issue("before");
        using var after = _authority.Issue("after");
        _folder.Write(before);
        using var tls = Start();

        CertificateFiles.WriteChain(_folder.Path, "tls.crt", after);
        Look();
        Look();
        Assert.Equal("CN=before", tls.Current.Certificate.TargetCertificate.Subject);
        Assert.Single(Warnings(), w => w.Contains("port.tls.key-file", StringComparison.Ordinal) && w.Contains("keeping the previous ones", StringComparison.Ordinal));

        File.Delete(_folder.KeyFile);
        Look();
        Assert.Equal("CN=before", tls.Current.Certificate.TargetCertificate.Subject);

        CertificateFiles.WriteKey(_folder.Path, "tls.key", after);
        Look();
        Assert.Equal("CN=after", tls.Current.Certificate.TargetCertificate.Subject);
    }

    [Fact]
    public void ClientCa_Replaced_IsTakenByTheNextHandshakes()
    {
        using var other = new TestAuthority("other");
        using var certificate = _authority.Issue("server");
        _folder.Write(certificate);
        _folder.WriteClientCa(_authority.Certificate);
        using var tls = Start();

        _folder.WriteClientCa(_authority.Certificate, other.Certificate);
        Look();

        Assert.Equal(["CN=authority", "CN=other"], tls.OfHandshake([]).CertificateChainPolicy!.CustomTrustStore.Select(c => c.Subject));
    }

    [Fact]
    public void ClientCa_Emptied_IsTrustedNoMore()
    {
        using var certificate = _authority.Issue("server");
        _folder.Write(certificate);
        _folder.WriteClientCa(_authority.Certificate);
        using var tls = Start();

        _folder.WriteClientCa();
        File.SetLastWriteTimeUtc(_folder.ClientCaFile, (_time.GetUtcNow() + PortTls.LookInterval).UtcDateTime);
        Look();
        Assert.Single(tls.OfHandshake([]).CertificateChainPolicy!.CustomTrustStore); // it may be half written

        Look();
        var options = tls.OfHandshake([]);
        Assert.Empty(options.CertificateChainPolicy!.CustomTrustStore);
        using var chain = new X509Chain { ChainPolicy = options.CertificateChainPolicy };
        using var client = _authority.Issue("client");
        Assert.False(chain.Build(client));
        Assert.False(options.RemoteCertificateValidationCallback!(this, client, chain, SslPolicyErrors.RemoteCertificateChainErrors));
        Assert.Single(_log.Messages, m => m.Level == LogLevel.Error);
    }

    [Fact]
    public void ClientCa_ThatIsGoneAtTwoLooksInARow_IsTrustedNoMore()
    {
        using var certificate = _authority.Issue("server");
        _folder.Write(certificate);
        _folder.WriteClientCa(_authority.Certificate);
        using var tls = Start();

        File.Delete(_folder.ClientCaFile);
        Look();
        Assert.Single(tls.OfHandshake([]).CertificateChainPolicy!.CustomTrustStore);

        Look();
        Assert.Empty(tls.OfHandshake([]).CertificateChainPolicy!.CustomTrustStore);
        Assert.Single(_log.Messages, m => m.Level == LogLevel.Error);
    }

    [Theory]
    [InlineData(-1, "has expired")]
    [InlineData(1, "expires soon")]
    public void Certificate_AtItsEnd_IsUsedAndWarnedOf(int days, string expected)
    {
        using var certificate = _authority.Issue("server", _time.GetUtcNow().AddDays(days));
        _folder.Write(certificate);

        using var tls = Start();
        Look();

        Assert.Contains(expected, Assert.Single(Warnings()), StringComparison.Ordinal);
    }

    [Fact]
    public void Certificate_ThatGetsOld_IsWarnedOfWhileItRuns()
    {
        using var certificate = _authority.Issue("server", _time.GetUtcNow().AddDays(9));
        _folder.Write(certificate);
        using var tls = Start();
        Assert.Empty(Warnings());

        _time.Advance(TimeSpan.FromDays(6)); // a sixth of its 19 days is left
        Assert.Contains("expires soon", Assert.Single(Warnings()), StringComparison.Ordinal);
        _time.Advance(TimeSpan.FromDays(4));

        Assert.Contains("has expired", Warnings()[^1], StringComparison.Ordinal);
        Assert.Equal(2, Warnings().Length);
    }

    public void Dispose()
    {
        _log.Dispose();
        _folder.Dispose();
        _authority.Dispose();
    }

    private PortTls Start()
    {
        var options = new TlsOptions();
        _folder.Set(options);
        return new PortTls("port.tls", options, entersWithout: false, _time, _log);
    }

    private void Look() => _time.Advance(PortTls.LookInterval);

    private string[] Warnings() => [.. _log.Messages.Where(m => m.Level == LogLevel.Warning).Select(m => m.Message)];
}
