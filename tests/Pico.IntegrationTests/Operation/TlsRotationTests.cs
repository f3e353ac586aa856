using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Operation;

/// <summary>Every certificate and authority of a deployment replaced by another, under load.</summary>
/// <remarks>Its handshakes block threads of the pool that all tests share.</remarks>
[Collection(nameof(Alone))]
public sealed class TlsRotationTests
{
    private const int Connections = 16;

    private static readonly TimeSpan Look = TimeSpan.FromSeconds(40); // the files are looked at every 10 s

    [Fact(Timeout = 240_000)]
    public async Task CertificatesAndAuthorities_ReplacedUnderLoad_FailNoRequest()
    {
        using var folder = new TempFolder();
        var (before, after) = (new TestAuthority("before"), new TestAuthority("after"));
        var (server1, server2) = (before.Issue("server-1").WriteTo(folder), after.Issue("server-2").WriteTo(folder));
        var (client1, client2) = (before.Issue("client-1").WriteTo(folder), after.Issue("client-2").WriteTo(folder));
        var both = await File.ReadAllTextAsync(before.WriteTo(folder), TestContext.Current.CancellationToken) + await File.ReadAllTextAsync(after.WriteTo(folder), TestContext.Current.CancellationToken);
        var (server, agent) = (new CertificateFiles(folder.File("server.pem"), folder.File("server.key")), new CertificateFiles(folder.File("agent.pem"), folder.File("agent.key")));
        var (clientCa, trust) = (folder.Write("clients.pem", await File.ReadAllTextAsync(before.WriteTo(folder), TestContext.Current.CancellationToken)), folder.Write("trust.pem", both));
        Replace(server, server1);
        Replace(agent, client1);
        string[] serverOptions = [.. new[] { "proxy", "upstream", "admin" }.SelectMany(p => new[]
        {
            $"--{p}.tls.certificate-file", server.Certificate, $"--{p}.tls.key-file", server.Key, $"--{p}.tls.client-ca-file", clientCa,
        })];
        string[] agentOptions = ["--server-tls.ca-file", trust, "--server-tls.certificate-file", agent.Certificate, "--server-tls.key-file", agent.Key];
        await using var nginx = await NginxService.StartAsync("location / { return 200 ok; }");
        await using var pico = await Deployment.StartAsync($"web/http://127.0.0.1:{nginx.Port}", serverOptions, agentOptions);
        Uri[] ports = [pico.Proxy, pico.Server.Upstream, pico.Server.Admin];
        using var former = Client(both, client1);
        using var latter = Client(both, client2);
        var http = former;
        await using var requests = SteadyLoad.Start(200, _ => GetAsync(Volatile.Read(ref http), pico.Proxy, "web"), maxOpen: Connections);
        await using var reports = SteadyLoad.Start(5, _ => GetAsync(http, new(pico.Server.Admin, "/status"), null));

        // Servers accept both authorities' clients, then the clients change, then the servers' certificate, then the old authority goes.
        await File.WriteAllTextAsync(clientCa, both, TestContext.Current.CancellationToken);
        foreach (var port in ports)
            await Eventually.TrueAsync($"{port} lets the new clients in", Look, async _ => await SeenAsync(port, client2) is not null);
        Volatile.Write(ref http, latter);
        Replace(agent, client2);
        Replace(server, server2);
        pico.Server.Process.Reload(); // the first step has shown that it reads the files by itself
        foreach (var port in ports)
            await Eventually.TrueAsync($"{port} shows the new certificate", Look, async _ => await SeenAsync(port, client2) == "CN=server-2");
        File.Copy(after.WriteTo(folder), clientCa, overwrite: true);
        pico.Server.Process.Reload();
        foreach (var port in ports)
            await Eventually.TrueAsync($"{port} lets the old clients in no more", Look, async _ => await SeenAsync(port, client1) is null);
        await using var second = await AgentProcess.StartAsync(pico.Server.Upstream, $"again/http://127.0.0.1:{nginx.Port}", agentOptions);
        await GetAsync(http, pico.Proxy, "again");
        await requests.RunOnAsync(200, Look);

        await Task.WhenAll(requests.StopAsync(), reports.StopAsync());
        TestContext.Current.TestOutputHelper?.WriteLine($"{requests.Count} requests and {reports.Count} reports in {requests.Duration.TotalSeconds:0} s");
        Assert.Empty(requests.Failures);
        Assert.Empty(reports.Failures);
    }

    private static void Replace(CertificateFiles files, CertificateFiles by)
    {
        File.Copy(by.Certificate, files.Certificate, overwrite: true);
        File.Copy(by.Key, files.Key, overwrite: true);
    }

    private static X509Certificate2 Load(CertificateFiles files) => X509Certificate2.CreateFromPemFile(files.Certificate, files.Key);

    /// <summary>A client whose connections live for a second, so that there are always handshakes; never many at once, which would be another test.</summary>
    private static HttpClient Client(string authorities, CertificateFiles files)
    {
        var policy = new X509ChainPolicy { TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = X509RevocationMode.NoCheck };
        policy.CustomTrustStore.ImportFromPem(authorities);
        return new(new SocketsHttpHandler
        {
            UseProxy = false,
            PooledConnectionLifetime = TimeSpan.FromSeconds(1),
            MaxConnectionsPerServer = Connections,
            SslOptions = { CertificateChainPolicy = policy, ClientCertificateContext = SslStreamCertificateContext.Create(Load(files), null, offline: true), AllowTlsResume = false },
        })
        { Timeout = TimeSpan.FromSeconds(30) };
    }

    private static async Task GetAsync(HttpClient http, Uri uri, string? endpointId)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, uri);
        if (endpointId is not null)
            request.Headers.Add("x-pico-endpoint", endpointId);
        using var response = await http.SendAsync(request);
        response.EnsureSuccessStatusCode();
    }

    /// <summary>Whose certificate a port shows to a client with <paramref name="files"/>; null if it lets it not in.</summary>
    private static async Task<string?> SeenAsync(Uri port, CertificateFiles files)
    {
        try
        {
            using var socket = new TcpClient();
            await socket.ConnectAsync(port.Host, port.Port, TestContext.Current.CancellationToken);
            using var certificate = Load(files);
#pragma warning disable CA5359 // It is looked at afterwards.
            await using var tls = new SslStream(socket.GetStream(), false, (_, _, _, _) => true);
#pragma warning restore CA5359
            await tls.AuthenticateAsClientAsync(
                new SslClientAuthenticationOptions { TargetHost = port.Host, ClientCertificateContext = SslStreamCertificateContext.Create(certificate, null, offline: true) },
                TestContext.Current.CancellationToken);
            // With TLS 1.3 the client's side is done before the server has judged.
            await tls.WriteAsync(Encoding.ASCII.GetBytes("GET / HTTP/1.1\r\nHost: localhost\r\n\r\n"), TestContext.Current.CancellationToken);
            var answer = new byte[4096];
            var count = await tls.ReadAsync(answer, TestContext.Current.CancellationToken);
            return count > 0 && answer.AsSpan().IndexOf("client_certificate_refused"u8) < 0 ? tls.RemoteCertificate!.Subject : null;
        }
        catch (Exception e) when (e is IOException or AuthenticationException)
        {
            return null;
        }
    }
}
