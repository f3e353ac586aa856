using Pico.Core.Customers;
using Pico.IntegrationTests.ClientProxy;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Workers;

/// <summary>
/// What the page on shared workers takes for granted: a server, and the customer acme with a PostgreSQL that demands TLS and a password.
/// The name in its certificate, <c>db.corp</c>, is unknown at the vendor's. The sidecar is started by the page's own commands.
/// </summary>
internal sealed class WorkersNetwork(Site site) : IAsyncDisposable
{
    // Nothing listens there, so a request that obeys one of these fails.
    private const string Environment = """
        export PICO_FORWARD_URL=$(cat url) PGPASSWORD=secret
        export http_proxy=http://127.0.0.1:9 HTTP_PROXY=http://127.0.0.1:9 all_proxy=http://127.0.0.1:9 ALL_PROXY=http://127.0.0.1:9
        export JAVA_TOOL_OPTIONS='-XX:TieredStopAtLevel=1 -Dhttp.proxyHost=127.0.0.1 -Dhttp.proxyPort=9 -Dhttp.nonProxyHosts='

        """;

    private PostgresService? _database;

    /// <summary>Where its programs run.</summary>
    public TempFolder Folder => site.Folder;

    /// <summary>The blocks under a heading of the page.</summary>
    public static string[] Blocks(string heading, string language = "sh") => Guide.Blocks(heading, language);

    /// <summary>Starts all but the sidecar.</summary>
    public async Task StartAsync()
    {
        var (secret, pico) = (CustomerSecret.Create(), string.Join(' ', PicoProgram.Pico));
        Folder.Write("customers.yaml", Fixtures.Customers.Record("acme", secret, ["db"]));
        var tls = TestCertificate.WriteSelfSigned(Folder, "pico.example.com");
        (await site.RunAsync($"""
            set -e
            cp {tls.Certificate} server-ca.pem
            {pico} token key --out keys --name clients
            {pico} token mint --key keys/clients.key --endpoints acme-db --expires 1h >token
            """)).Succeeded();
        var server = await site.StartAsync(
            "",
            [
                .. PicoProgram.Pico, "server", "--cluster.bind-addr", "127.0.0.1:0", "--upstream.auth.customers-file", "customers.yaml",
                "--proxy.bind-addr", "127.0.0.1:443", "--proxy.tls.certificate-file", tls.Certificate, "--proxy.tls.key-file", tls.Key,
                "--proxy.auth.public-key-files", "keys/clients.pub",
            ]);
        await StartPostgresAsync();
        await server.WaitUntilAsync(
            "the server is ready", async _ => (await site.RunAsync("curl -sf localhost:8003/ready")).ExitCode == 0, BackgroundProcess.StartPatience);
        await site.StartAgentAsync($$"""
            server: ws://127.0.0.1:8001
            token: {{secret}}
            endpoints: [{id: acme-db, address: "tcp://127.0.0.1:5432"}]
            """);
    }

    /// <summary>Runs the commands for workers outside Kubernetes.</summary>
    public Task<BackgroundProcess> StartSidecarAsync() => site.StartAsync("Forwarding ", Tool.Bash.Require(), "-c", $$"""
        pico-agent() { echo "$PICO_FORWARD_URL" >url; SSL_CERT_FILE=server-ca.pem exec {{PicoProgram.NativeAgent ?? string.Join(' ', PicoProgram.Pico)}} "$@"; }
        {{Blocks("Outside Kubernetes")[0]}}
        """);

    /// <summary>Runs a worker to its end.</summary>
    public Task<CommandResult> RunAsync(string script) => site.RunAsync(Environment + script);

    /// <summary>Starts a worker, and waits until it has said <paramref name="ready"/>.</summary>
    public Task<BackgroundProcess> StartWorkerAsync(string ready, string script) => site.StartAsync(ready, Tool.Bash.Require(), "-c", Environment + script);

    public async ValueTask DisposeAsync()
    {
        await (_database?.DisposeAsync() ?? ValueTask.CompletedTask);
        await site.DisposeAsync();
    }

    private async Task StartPostgresAsync()
    {
        using var authority = new TestAuthority("acme-ca");
        authority.WriteTo(Folder);
        var tls = authority.Issue("db.corp").WriteTo(Folder);
        _database = await PostgresService.StartAsync(new() { Port = 5432, Tls = tls, Password = "secret", Launcher = site.Launcher });
    }
}
