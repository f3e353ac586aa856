using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using Pico.Agent;
using Pico.Agent.Endpoints;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Auth;
using Pico.Tests.Fixtures.Server;
using static Pico.Tests.Fixtures.Server.PortClients;

namespace Pico.Tests.Server.Tcp.ClientProxy;

/// <summary>.NET's <see cref="HttpClient"/> with the settings of the sample, through a node that relays.</summary>
public sealed class ClientProxyClientTests
{
    [Theory(Timeout = 180_000)]
    [InlineData("socks5", "https")]
    [InlineData("socks5", "http")]
    [InlineData("http", "https")]
    [InlineData("http", "http")]
    public async Task HttpClient_ReachesAService(string scheme, string serviceScheme)
    {
        using var certificate = TestCertificate.Create("localhost");
        using var service = new TcpListener(IPAddress.Loopback, 0);
        service.Start();
        await using var site = await Site.StartAsync(nodes: 2, configure: o => o.Proxy.Auth.Secret = TokenMint.Secret);
        await using var agent = new RunningAgent(new AgentOptions
        {
            Endpoints = EndpointSpecParser.Parse([$"acme-net/proxy://?allow={service.LocalEndpoint}"], []),
            Servers = [new($"ws://{site.Cluster[0].Server.UpstreamAddress}")],
            Connections = 1,
        });
        await site.Cluster.KnowAsync("acme-net", 1);
        var proxy = $"{scheme}://{site.Cluster[1].Server.ProxyAddress}";
        var token = TokenMint.Create("HS256", PacedClock.Shared.GetUtcNow(), new { endpoints = new[] { "acme-net" } }, withSubject: false);

        var handler = new SocketsHttpHandler
        {
            Proxy = new WebProxy(proxy) { Credentials = new NetworkCredential("acme-net", token) },
        };
        using var client = new HttpClient(handler);
        handler.SslOptions.RemoteCertificateValidationCallback = (_, shown, _, _) => certificate.Equals(shown);
        var asking = client.GetStringAsync($"{serviceScheme}://{service.LocalEndpoint}/", Stop);

        using var accepted = await service.AcceptTcpClientAsync(Stop);
        await using Stream served = serviceScheme == "https" ? new SslStream(accepted.GetStream()) : accepted.GetStream();
        var context = SslStreamCertificateContext.Create(certificate, null, offline: true);
        if (served is SslStream tls)
            await tls.AuthenticateAsServerAsync(new SslServerAuthenticationOptions { ServerCertificateContext = context }, Stop);
        await served.ExpectAsync("GET / HTTP/1.1");
        await served.WriteAsync("HTTP/1.1 200 OK\r\nContent-Length: 4\r\n\r\nwiki"u8.ToArray(), Stop);
        Assert.Equal("wiki", await asking);
        await site.Cluster[0].StatusAsync(status => status.Tunnels[0].Streams == 1); // so it did not go around the client proxy
    }

    [Fact]
    public void Sample_CreatesItsClientAsThatTestDoes()
    {
        var sample = File.ReadAllText(Path.Combine(Repository.Root, "samples", "Proxy", "Wiki.cs"));
        var source = File.ReadAllText(
            Path.Combine(Repository.Root, "tests", "Pico.Tests", "Server", "Tcp", "ClientProxy", $"{nameof(ClientProxyClientTests)}.cs"));

        var shown = Assert.Single(sample.Split("\n\n"), lines => lines.Contains("new HttpClient(", StringComparison.Ordinal));

        Assert.Contains(shown, source.Replace("\n        ", "\n", StringComparison.Ordinal), StringComparison.Ordinal);
    }
}
