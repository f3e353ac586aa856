using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using Pico.Kubernetes.Resources;
using Pico.Kubernetes.Resources.Client;
using Pico.Kubernetes.Watching;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Kubernetes;

namespace Pico.Tests.Kubernetes.Resources.Client;

/// <summary>The way to the API server: proxies, authorities, and a server that is busy.</summary>
public sealed class KubeClientTests : IDisposable
{
    private readonly FakeApiServer _api = new();
    private readonly TempFolder _folder = new();
    private readonly TestClock _clock = new();

    public void Dispose()
    {
        _api.Dispose();
        _folder.Dispose();
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Request_WhoseConnectionIsRejectedOrDropped_NamesNetworkPolicies(bool isRejected)
    {
        using var handler = new SocketsHttpHandler { UseProxy = false, ConnectCallback = ConnectAsync };
        if (!isRejected)
            handler.ConnectTimeout = TimeSpan.FromMilliseconds(10);
        using var client = new KubeClient(new HttpClient(handler) { BaseAddress = new Uri("http://127.0.0.1:1") }, null, _clock);

        var failure = await Assert.ThrowsAnyAsync<Exception>(() => client.GetVersionAsync(TestContext.Current.CancellationToken));

        Assert.Matches("127.0.0.1:1.*NetworkPolicies.*networkPolicy.egress.enabled", failure.Message);
        Assert.True(KubeRetries.IsAway(failure));

        async ValueTask<Stream> ConnectAsync(SocketsHttpConnectionContext context, CancellationToken cancellationToken)
        {
            if (!isRejected)
                await new TaskCompletionSource().Task.WaitAsync(cancellationToken);
            throw new SocketException((int)SocketError.ConnectionRefused);
        }
    }

    [Fact]
    public async Task Request_ToABusyServer_IsRepeatedWhenItSays()
    {
        _api.Intercept = _ => _api.Requests.Count == 1 ? Busy(seconds: 7) : null;
        using var client = _api.Connect(_clock);

        var version = client.GetVersionAsync(TestContext.Current.CancellationToken);
        Assert.Equal(TimeSpan.FromSeconds(7), await _clock.ElapseAsync(new(typeof(KubeClient), "OpenAsync")));

        Assert.Equal(new(1, 34), await version);
    }

    [Fact]
    public async Task Request_ThatWouldWaitPastItsTimeOut_AndAnEviction_AreNotRepeated()
    {
        using var client = _api.Connect(_clock);

        _api.Intercept = static _ => Busy(seconds: 60);
        await Assert.ThrowsAsync<KubeApiException>(() => client.GetVersionAsync(TestContext.Current.CancellationToken));
        _api.Intercept = static _ => Busy(seconds: 1);
        Assert.False(await client.EvictAsync(new("pico", "server"), "uid", TestContext.Current.CancellationToken));

        Assert.Equal(2, _api.Requests.Count);
    }

    [Fact]
    public async Task ProxyUrl_OfTheKubeconfig_LeadsToTheServer()
    {
        await using var proxy = await FakeApiPort.StartAsync(_api);
        using var client = Connect($"server: 'http://api.invalid', proxy-url: '{proxy.Url}'");

        Assert.Equal(new ServerVersion(1, 34), await client.GetVersionAsync(TestContext.Current.CancellationToken));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Authority_ThatIsNoRoot_IsTrusted_AndAnotherIsRefusedWithTheCause(bool isIssuer)
    {
        using var root = new TestAuthority("root");
        using var issuing = new TestAuthority("issuing", root);
        using var other = new TestAuthority("other", root);
        using var certificate = issuing.Issue("api.test");
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var file = CertificateFiles.WriteChain(_folder.Path, "ca.crt", (isIssuer ? issuing : other).Certificate);
        using var client = Connect($"server: 'https://{listener.LocalEndpoint}', tls-server-name: api.test, certificate-authority: '{file}'");

        var version = client.GetVersionAsync(TestContext.Current.CancellationToken);
        var chain = SslStreamCertificateContext.Create(certificate, [issuing.Certificate], offline: true);
        var tls = new SslServerAuthenticationOptions { ServerCertificateContext = chain };
        var answering = AnswerAsync(await listener.AcceptSocketAsync(TestContext.Current.CancellationToken), tls);

        if (isIssuer)
            Assert.Equal(new(1, 34), await version);
        else
            Assert.Contains(
                "its certificate is not trusted", (await Assert.ThrowsAsync<HttpRequestException>(() => version)).Message, StringComparison.Ordinal);
        await answering.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
    }

    private static async Task AnswerAsync(Socket socket, SslServerAuthenticationOptions tls)
    {
        await using var stream = await TestTls.AcceptAsync(socket, tls);
        await TestNode.ReadHeadAsync(stream);
        await stream.WriteAsync("HTTP/1.1 200 OK\r\nContent-Length: 26\r\n\r\n{\"major\":\"1\",\"minor\":\"34\"}"u8.ToArray());
    }

    private static HttpResponseMessage Busy(int seconds)
    {
        var answer = FakeApiServer.Fail(HttpStatusCode.TooManyRequests, "TooManyRequests");
        answer.Headers.RetryAfter = new(TimeSpan.FromSeconds(seconds));
        return answer;
    }

    private KubeClient Connect(string cluster)
    {
        var file = _folder.Write(
            "config", $"current-context: a\ncontexts: [{{name: a, context: {{cluster: a}} }}]\nclusters: [{{name: a, cluster: {{ {cluster} }} }}]");
        return KubeConnection.Connect(KubeConnection.Configure(file), _clock);
    }
}
