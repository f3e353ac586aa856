using Pico.IntegrationTests.Controls;
using Pico.IntegrationTests.Door;
using Pico.IntegrationTests.Fixtures;
using Pico.Options.Customers;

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

    /// <summary>Where its programs run.</summary>
    public TempFolder Folder => site.Folder;

    /// <summary>The blocks under a heading of the page.</summary>
    public static string[] Blocks(string heading, string language = "sh") => Guide.Blocks(heading, language, "workers.md");

    /// <summary>Starts all but the sidecar.</summary>
    public async Task StartAsync()
    {
        var (secret, pico) = (CustomerSecret.Create(), string.Join(' ', PicoProgram.Pico));
        Folder.Write("customers.yaml", Controls.Customers.Record("acme", secret, ["db"]));
        var tls = await Certificates.MakeAsync(Folder, "pico.example.com");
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

    public ValueTask DisposeAsync() => site.DisposeAsync();

    // PostgreSQL refuses to run as root. With these settings, a killed server leaves no shared memory behind.
    private async Task StartPostgresAsync()
    {
        if (!Directory.Exists("/usr/lib/postgresql"))
            throw Tool.Missing("PostgreSQL", "postgresql");
        var programs = Directory.GetDirectories("/usr/lib/postgresql").Order(StringComparer.Ordinal).Last() + "/bin";
        var asPostgres = $"{Tool.SetPriv.Require()} --reuid postgres --regid postgres --init-groups";
        var authority = await CertificateAuthority.MakeAsync(Folder, "acme-ca");
        var tls = await authority.IssueAsync("db.corp");
        (await site.RunAsync($"""
            set -e
            chmod o+x . && install -d -o postgres -m 700 data
            echo secret >password && chmod o+r password
            {asPostgres} {programs}/initdb -D data -U postgres -A scram-sha-256 --pwfile password --no-sync -E UTF8 --locale=C
            echo 'hostssl all all 127.0.0.1/32 scram-sha-256' >data/pg_hba.conf
            install -o postgres -m 600 {tls.Certificate} data/server.crt
            install -o postgres -m 600 {tls.Key} data/server.key
            """)).Succeeded();
        await site.StartAsync(
            "ready to accept connections",
            [
                "unshare", "--ipc", .. asPostgres.Split(' '), $"{programs}/postgres", "-D", "data", "-c", "listen_addresses=127.0.0.1", "-c", "ssl=on",
                "-c", "unix_socket_directories=", "-c", "fsync=off", "-c", "shared_buffers=16MB", "-c", "dynamic_shared_memory_type=mmap",
            ]);
    }
}
