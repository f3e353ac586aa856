using System.Net.Security;
using System.Security.Cryptography;
using Pico.Benchmarks.Scale.Processes;

namespace Pico.Benchmarks.Soak;

/// <summary>The vendor's three nodes, with their balancer, keys and certificates.</summary>
internal sealed class SoakCluster : IDisposable
{
    /// <summary>The first certificates end so soon that the status warns of them. Each later status shows whether they are forgotten.</summary>
    private const int FirstDays = 10;

    private const string CertificateName = "node.pem";

    private readonly TestAuthority _authority = new("Soak authority", days: 3650);
    private readonly SoakContext _context;
    private readonly string[] _options;

    /// <summary>Writes the nodes' files, and starts nothing yet.</summary>
    public SoakCluster(SoakContext context)
    {
        _context = context;
        (Balancer, Losses) = (new(context), new(context));
        AuthorityFile = context.Write("ca.pem", _authority.Certificate.ExportCertificatePem());
        (ClientTokens, AgentTokens) = (new(context.Time), new(context.Time));
        ClientTls = Credentials.TrustOnly(AuthorityFile);
        Http = new(new SocketsHttpHandler { UseProxy = false, SslOptions = ClientTls });
        Nodes = [.. NodePorts.Take(3).Select((ports, index) => new SoakNode(context, index + 1, ports, Http))];
        var certificate = context.Write(CertificateName, Issue(FirstDays));
        _options =
        [
            "--cluster.key", Convert.ToBase64String(RandomNumberGenerator.GetBytes(32)), "--cluster.join", string.Join(',', Nodes.Select(node => node.Gossip)),
            "--proxy.tls.certificate-file", certificate, "--proxy.tls.key-file", certificate,
            "--upstream.tls.certificate-file", certificate, "--upstream.tls.key-file", certificate,
            "--proxy.auth.public-key-files", context.Write("clients.pub", ClientTokens.PublicKey),
            "--upstream.auth.public-key-files", context.Write("agents.pub", AgentTokens.PublicKey),
            "--upstream.auth.customers-file", context.PathOf(CustomerRecords.FileName),
        ];
    }

    /// <summary>All nodes.</summary>
    public IReadOnlyList<SoakNode> Nodes { get; }

    /// <summary>The node that never restarts, since a restart would hide its growth.</summary>
    public SoakNode Oldest => Nodes[0];

    /// <summary>The vendor's certificate authority. Everybody trusts it, so certificates can be renewed.</summary>
    public string AuthorityFile { get; }

    /// <summary>Spreads clients and agents over the nodes.</summary>
    public SoakBalancer Balancer { get; }

    /// <summary>Knows which losses its rolls and crashes explain.</summary>
    public ListedLosses Losses { get; }

    /// <summary>Signs the tokens of clients.</summary>
    public TokenSigner ClientTokens { get; }

    /// <summary>Signs the tokens of agents.</summary>
    public TokenSigner AgentTokens { get; }

    /// <summary>The TLS options of a client that trusts the nodes.</summary>
    public SslClientAuthenticationOptions ClientTls { get; }

    /// <summary>A client that trusts the nodes.</summary>
    public HttpClient Http { get; }

    /// <summary>Starts the balancer and the nodes.</summary>
    public async Task StartAsync()
    {
        await Balancer.StartAsync(Nodes, Issue(FirstDays + 1), AuthorityFile);
        await _context.RunTogetherAsync(Nodes.Select(node => node.StartAsync(_options, isNewPod: true)));
    }

    /// <summary>Replaces all nodes but the oldest, one after the other.</summary>
    public async Task RollAsync()
    {
        foreach (var node in Nodes.Skip(1))
        {
            await Balancer.SetReadyAsync(node, isReady: false);
            await Losses.RecordAsync(NodeEvent.Stop, node.Program.StopAsync);
            await node.StartAsync(_options, isNewPod: true);
            await Balancer.SetReadyAsync(node, isReady: true);
        }
    }

    /// <summary>Kills one of the nodes that roll, and starts it again.</summary>
    public Task CrashAsync(int number) => Losses.RecordAsync(NodeEvent.Crash, async () =>
    {
        var node = Nodes[1 + (number % 2)];
        await node.Program.KillAsync();
        await Balancer.SetReadyAsync(node, isReady: false);
        await node.StartAsync(_options, isNewPod: false);
        await Balancer.SetReadyAsync(node, isReady: true);
    });

    /// <summary>Gives the nodes and the balancer new certificates. Their ends differ, since the nodes tell certificates apart by that.</summary>
    public Task RenewCertificatesAsync(int number)
    {
        var days = 90 + (60 * number);
        _context.Write(CertificateName, Issue(days));
        Reload();
        return Balancer.RenewAsync(Issue(days + 1));
    }

    /// <summary>Makes the nodes read their files now.</summary>
    public void Reload()
    {
        foreach (var node in Nodes)
            node.Program.Reload();
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        Http.Dispose();
        ClientTokens.Dispose();
        AgentTokens.Dispose();
        _authority.Dispose();
    }

    /// <summary>A certificate, followed by its key, as PEM.</summary>
    private string Issue(int days)
    {
        using var certificate = _authority.Issue(Credentials.ServerName, TestCertificate.InDays(days));
        return $"{certificate.ExportCertificatePem()}\n{certificate.ExportKeyPem()}";
    }
}
