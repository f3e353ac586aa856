using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using Pico.Kubernetes.Resources.Client;
using Pico.Tests.Fixtures.Agent;

namespace Pico.Tests.Kubernetes.Resources.Client;

/// <summary>A cluster replaces its authority and its clients' certificates while Pico runs.</summary>
public sealed class KubeRenewalTests : IDisposable
{
    private readonly TempFolder _folder = new();
    private readonly TestClock _clock = new();
    private readonly TestAuthority _first = new("first");
    private readonly TestAuthority _second = new("second");
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly KubeClient _client;

    public KubeRenewalTests()
    {
        _listener.Start();
        Install(_first);
        _client = KubeConnection.Connect(KubeConnection.Configure(WriteConfig(context: "a")), _clock);
    }

    public void Dispose()
    {
        _client.Dispose();
        _listener.Dispose();
        _second.Dispose();
        _first.Dispose();
        _folder.Dispose();
    }

    [Fact]
    public async Task AuthorityAndClientCertificate_ThatAreReplaced_AreUsed_AlsoIfAnotherContextWasChosen()
    {
        Assert.Equal(_first.Certificate.Subject, await AskAsync(_first));

        Install(_second);
        WriteConfig(context: "other");
        _clock.Advance(RenewingHandler.ReadInterval);

        Assert.Equal(_second.Certificate.Subject, await AskAsync(_second));
        await Assert.ThrowsAsync<HttpRequestException>(() => AskAsync(_first));
    }

    [Theory]
    [InlineData("ca.crt", "")]
    [InlineData("ca.crt", "-----BEGIN")]
    [InlineData("client.crt", "")]
    [InlineData("client.key", "-----BEGIN")]
    [InlineData("config", "")]
    public async Task File_ThatIsHalfWritten_LeavesTheLastGoodCertificates(string file, string content)
    {
        _folder.Write(file, content);
        _clock.Advance(RenewingHandler.ReadInterval);

        Assert.Equal(_first.Certificate.Subject, await AskAsync(_first));
    }

    private string WriteConfig(string context) => _folder.Write("config", $$"""
        current-context: {{context}}
        contexts: [{name: a, context: {cluster: a, user: a} }]
        clusters: [{name: a, cluster: {server: 'https://{{_listener.LocalEndpoint}}', tls-server-name: api.test, certificate-authority: ca.crt} }]
        users: [{name: a, user: {client-certificate: client.crt, client-key: client.key} }]
        """);

    private void Install(TestAuthority authority)
    {
        using var certificate = authority.Issue("pico");
        CertificateFiles.WriteChain(_folder.Path, "ca.crt", authority.Certificate);
        CertificateFiles.WriteChain(_folder.Path, "client.crt", certificate);
        CertificateFiles.WriteKey(_folder.Path, "client.key", certificate);
    }

    /// <summary>Makes a request to a server whose certificate is from <paramref name="authority"/>, and returns the issuer of the client's.</summary>
    private async Task<string> AskAsync(TestAuthority authority)
    {
        var answering = AnswerAsync(authority);
        await _client.GetVersionAsync(TestContext.Current.CancellationToken);
        return await answering;
    }

    private async Task<string> AnswerAsync(TestAuthority authority)
    {
        using var certificate = authority.Issue("api.test");
        var tls = new SslServerAuthenticationOptions
        {
            ServerCertificateContext = TestTls.Context(certificate),
            ClientCertificateRequired = true,
            AllowTlsResume = false,
            RemoteCertificateValidationCallback = static (_, shown, _, _) => shown is not null,
        };
        await using var stream = await TestTls.AcceptAsync(await _listener.AcceptSocketAsync(TestContext.Current.CancellationToken), tls);
        await TestNode.ReadHeadAsync(stream);
        await stream.WriteAsync("HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: 26\r\n\r\n{\"major\":\"1\",\"minor\":\"34\"}"u8.ToArray());
        return stream.RemoteCertificate!.Issuer;
    }
}
