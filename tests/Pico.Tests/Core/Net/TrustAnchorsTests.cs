using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Pico.Core.Net;
using Pico.Tests.Fixtures.Agent;

namespace Pico.Tests.Core.Net;

/// <summary>Real handshakes below a root and an issuing authority. The peer is verified once as a server and once as a client.</summary>
public sealed class TrustAnchorsTests : IDisposable
{
    private const string Name = "peer.test";

    private static readonly DateTimeOffset Now = PacedClock.Shared.GetUtcNow();

    private readonly TestAuthority _root = new("root");
    private readonly TestAuthority _issuing;

    public TrustAnchorsTests() => _issuing = new("issuing", _root);

    [Theory]
    [InlineData("root", "issuing")]
    [InlineData("issuing", "")]
    [InlineData("issuing", "issuing")]
    [InlineData("issuing", "issuing root")]
    [InlineData("peer", "")]
    [InlineData("peer", "issuing")]
    public async Task Peer_WithAnyCertificateOfItsChainInTheFile_IsTrusted(string anchor, string sent)
    {
        var peer = _issuing.Issue(Name);
        var chain = new Dictionary<string, X509Certificate2> { ["root"] = _root.Certificate, ["issuing"] = _issuing.Certificate, ["peer"] = peer };

        await AssertAsync(CertificateFault.None, chain[anchor], peer, [.. sent.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(c => chain[c])]);
    }

    [Fact]
    public async Task Peer_OfAnotherAuthorityBelowTheSameRoot_IsRefused()
    {
        using var other = new TestAuthority("other", _root);

        await AssertAsync(CertificateFault.NotTrusted, _issuing.Certificate, other.Issue(Name), other.Certificate, _issuing.Certificate, _root.Certificate);
    }

    [Fact]
    public Task Peer_BesideTheOneInTheFile_IsRefused() =>
        AssertAsync(CertificateFault.NotTrusted, _issuing.Issue(Name), _issuing.Issue(Name), _issuing.Certificate);

    [Fact]
    public async Task Peer_ThatOnlyNamesTheAnchorAsItsIssuer_IsRefused()
    {
        using var namesake = new TestAuthority("issuing");

        await AssertAsync(CertificateFault.Invalid, _issuing.Certificate, Sign(namesake.Certificate, Name, isAuthority: false, Now.AddDays(5)));
    }

    [Fact]
    public Task Peer_WhoseIssuerIsNoAuthority_IsRefused()
    {
        var anchor = _issuing.Issue("other.test");

        return AssertAsync(CertificateFault.Invalid, anchor, Sign(anchor, Name, isAuthority: false, Now.AddDays(1)));
    }

    [Fact]
    public Task Peer_ThatHasExpired_IsRefused() => AssertAsync(CertificateFault.Expired, _issuing.Certificate, _issuing.Issue(Name, Now.AddDays(-1)));

    [Fact]
    public Task Peer_ThatIsInTheFileAndHasExpired_IsRefused()
    {
        var peer = _issuing.Issue(Name, Now.AddDays(-1));

        return AssertAsync(CertificateFault.Expired, peer, peer);
    }

    [Fact]
    public Task Peer_WhoseAnchorHasExpired_IsRefused()
    {
        var anchor = Sign(_root.Certificate, "old", isAuthority: true, Now.AddDays(-1));

        return AssertAsync(CertificateFault.Expired, anchor, Sign(anchor, Name, isAuthority: false, Now.AddDays(1)));
    }

    [Theory]
    [InlineData(1, "its CA \"CN=old\" has expired")]
    [InlineData(-1, "its certificate has expired")]
    public async Task Refusal_BelowAnExpiredRoot_BlamesTheCa_UnlessTheServersCertificateHasExpiredToo(int days, string reason)
    {
        var root = new TestCertificate("old") { IsAuthority = true, NotBefore = Now.AddDays(-5), NotAfter = Now.AddDays(-1) }.Sign();
        var server = new SslServerAuthenticationOptions { ServerCertificateContext = Context(Sign(root, Name, isAuthority: false, Now.AddDays(days)), []) };
        var client = new SslClientAuthenticationOptions { TargetHost = Name, AllowTlsResume = false };
        TrustAnchors.TrustOnly(client, [Public(root)]);

        var refusal = await Assert.ThrowsAnyAsync<AuthenticationException>(() => ShakeHandsAsync(client, server));

        Assert.StartsWith(reason, Assert.IsType<RefusedCertificateException>(refusal.GetBaseException()).Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Server_WithAnotherName_IsRefused() =>
        Assert.Equal(CertificateFault.OtherName, await VerifyServerAsync(_issuing.Certificate, Context(_issuing.Issue("other.test"), [])));

    [Fact]
    public async Task Client_WithACertificateForServersOnly_IsRefused()
    {
        var peer = _issuing.Issue(Name, forClients: false);

        Assert.Equal(CertificateFault.Invalid, await VerifyClientAsync(_issuing.Certificate, Context(peer, [])));
        Assert.Equal(CertificateFault.Invalid, await VerifyClientAsync(peer, Context(peer, [])));
    }

    [Fact]
    public async Task Client_WithoutACertificate_IsRefused() => Assert.Equal(CertificateFault.Missing, await VerifyClientAsync(_issuing.Certificate, null));

    public void Dispose()
    {
        _issuing.Dispose();
        _root.Dispose();
    }

    private static SslStreamCertificateContext Context(X509Certificate2 peer, X509Certificate2[] sent) =>
        SslStreamCertificateContext.Create(peer, [.. sent], offline: true);

    private static X509Certificate2 Sign(X509Certificate2 issuer, string name, bool isAuthority, DateTimeOffset notAfter) =>
        new TestCertificate(name) { Issuer = issuer, IsAuthority = isAuthority, NotBefore = Now.AddDays(-5), NotAfter = notAfter }.Sign();

    private static async Task<CertificateFault> VerifyServerAsync(X509Certificate2 anchor, SslStreamCertificateContext peer)
    {
        var client = new SslClientAuthenticationOptions { TargetHost = Name, AllowTlsResume = false };
        TrustAnchors.TrustOnly(client, [Public(anchor)]);
        try
        {
            await ShakeHandsAsync(client, new() { ServerCertificateContext = peer });
            return CertificateFault.None;
        }
        catch (AuthenticationException e) when (e.GetBaseException() is RefusedCertificateException refusal)
        {
            return refusal.Fault;
        }
    }

    private static async Task ShakeHandsAsync(SslClientAuthenticationOptions client, SslServerAuthenticationOptions server)
    {
        var cancel = TestContext.Current.CancellationToken;
        using var service = new TestService();
        using var connection = new TcpClient();
        await connection.ConnectAsync("127.0.0.1", service.Port, cancel);
        await using var near = new SslStream(connection.GetStream());
        await using var far = new SslStream(new NetworkStream(await service.Connections.Reader.ReadAsync(cancel), ownsSocket: true));
        var accepting = far.AuthenticateAsServerAsync(server, cancel);
        await near.AuthenticateAsClientAsync(client, cancel);
        await accepting;
    }

    private static X509Certificate2 Public(X509Certificate2 certificate) => X509CertificateLoader.LoadCertificate(certificate.RawData);

    private async Task<CertificateFault?> VerifyClientAsync(X509Certificate2 anchor, SslStreamCertificateContext? peer)
    {
        CertificateFault? fault = null;
        var client = new SslClientAuthenticationOptions { TargetHost = Name, ClientCertificateContext = peer, AllowTlsResume = false };
        TrustAnchors.TrustOnly(client, [Public(_root.Certificate)]);
        var server = new SslServerAuthenticationOptions
        {
            ServerCertificateContext = Context(_root.Issue(Name), []),
            ClientCertificateRequired = true,
            CertificateChainPolicy = TrustAnchors.Policy([Public(anchor)]),
            RemoteCertificateValidationCallback = (_, _, chain, errors) => (fault = TrustAnchors.Verify(chain, errors)) == CertificateFault.None,
        };
        try
        {
            await ShakeHandsAsync(client, server);
        }
        catch (AuthenticationException) when (fault is not (null or CertificateFault.None))
        {
            // The fault is the result.
        }

        return fault;
    }

    private async Task AssertAsync(CertificateFault expected, X509Certificate2 anchor, X509Certificate2 peer, params X509Certificate2[] sent)
    {
        Assert.Equal(expected, await VerifyServerAsync(anchor, Context(peer, sent)));
        Assert.Equal(expected, await VerifyClientAsync(anchor, Context(peer, sent)));
    }
}
