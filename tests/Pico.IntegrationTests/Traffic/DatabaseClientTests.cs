using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Traffic;

/// <summary>What the clients of PostgreSQL and etcd need beyond one stream of bytes.</summary>
public sealed class DatabaseClientTests
{
    private const int Sigint = 2;
    private const int Sigterm = 15;

    private static readonly Tool Etcd = new("etcd", "etcd-server");
    private static readonly Tool EtcdCtl = new("etcdctl", "etcd-client");

    [Fact(Timeout = 300_000)]
    public async Task Psql_WithTwoReplicasAndSessionsByAddress_CancelsItsQuery()
    {
        await using var first = await PostgresService.StartAsync();
        await using var second = await PostgresService.StartAsync();
        var port = Ports.Free();
        await using var pico = await Deployment.StartAsync($"db/tcp://127.0.0.1:{first.Port}?session=address", ["--proxy.ports", $"db=127.0.0.1:{port}"]);
        await using var replica = await AgentProcess.StartAsync(pico.Server.Upstream, $"db/tcp://127.0.0.1:{second.Port}?session=address");

        for (var i = 0; i < 3; i++)
        {
            const string Query = "do $$ begin raise notice 'running'; perform pg_sleep(600); end $$";
            await using var psql = BackgroundProcess.Start(Tool.Psql.Require(), ["-X", "-h", "127.0.0.1", "-p", $"{port}", "-U", "postgres", "-c", Query]);
            await psql.WaitForLogAsync("running");

            psql.Signal(Sigint);

            await Eventually.TrueAsync(
                "the query is cancelled", TimeSpan.FromMinutes(1), () => psql.Log.Contains("canceling statement", StringComparison.Ordinal));
        }
    }

    [Fact(Timeout = 300_000)]
    public async Task OpenSsl_AtAPortWithAlpn_GetsItsProtocol()
    {
        using var folder = new TempFolder();
        var tls = TestCertificate.WriteSelfSigned(folder, "localhost");
        await using var postgres = await PostgresService.StartAsync();
        var port = Ports.Free();
        await using var pico = await Deployment.StartAsync(
            $"db/tcp://127.0.0.1:{postgres.Port}",
            ["--proxy.tls.certificate-file", tls.Certificate, "--proxy.tls.key-file", tls.Key, "--proxy.ports", $"db=127.0.0.1:{port}?tls&alpn=postgresql"]);

        var handshake = await Command.RunAsync(Tool.OpenSsl, "s_client", "-connect", $"127.0.0.1:{port}", "-alpn", "postgresql");

        Assert.Contains("ALPN protocol: postgresql", handshake.Text, StringComparison.Ordinal);
    }

    [Fact(Timeout = 300_000)]
    public async Task EtcdWatches_WhoseClientsLeaveOrWhoseServiceDies_LogNoStackTrace()
    {
        using var folder = new TempFolder();
        var (service, peer, port) = ($"127.0.0.1:{Ports.Free()}", $"http://127.0.0.1:{Ports.Free()}", Ports.Free());
        await using var etcd = BackgroundProcess.Start(Etcd.Require(), [
            "--name", "one", "--data-dir", folder.File("data"), "--listen-client-urls", $"http://{service}", "--advertise-client-urls", $"http://{service}",
            "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer, "--initial-cluster", $"one={peer}"]);
        await using var pico = await Deployment.StartAsync($"rpc/h2c://{service}", ["--proxy.ports", $"rpc=127.0.0.1:{port}"]);
        string[] endpoint = ["--endpoints", $"http://127.0.0.1:{port}"];
        await etcd.WaitUntilAsync("etcd takes a key", async _ => (await Command.RunAsync(EtcdCtl, [.. endpoint, "put", "key", "value"])).ExitCode == 0);

        for (var i = 0; i < 10; i++)
        {
            await using var leaving = await WatchAsync();
            leaving.Signal(Sigterm);
            await leaving.WaitForExitAsync(TimeSpan.FromMinutes(1));
        }

        await using var staying = await WatchAsync();
        await etcd.DisposeAsync();

        await pico.Server.Process.WaitForLogAsync("Endpoint rpc: ");
        Assert.DoesNotContain("Exception", pico.Server.Process.Log, StringComparison.Ordinal);

        async Task<BackgroundProcess> WatchAsync()
        {
            var watch = BackgroundProcess.Start(EtcdCtl.Require(), [.. endpoint, "watch", "--rev", "1", "key"]);
            await watch.WaitForLogAsync("PUT");
            return watch;
        }
    }
}
