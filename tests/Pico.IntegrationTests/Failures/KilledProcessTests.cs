using System.Threading.Channels;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Failures;

/// <summary>A process of Pico is killed while its sessions wait for more bytes.</summary>
public sealed class KilledProcessTests
{
    private const int Sigkill = 9;
    private const string Upgrade = "Connection: Upgrade\r\nUpgrade: raw\r\n";

    [Theory(Timeout = 180_000)]
    [InlineData("server")]
    [InlineData("agent")]
    [InlineData("forward")]
    public async Task Kill_ResetsEachClientAndServiceThatItCuts(string killed)
    {
        var ends = Channel.CreateUnbounded<Exception?>();
        await using var service = RawService.Start(async connection =>
        {
            var upgrades = (await connection.ReadHeadAsync()).Contains("Upgrade: raw", StringComparison.OrdinalIgnoreCase);
            await connection.SendAsync(upgrades ? $"HTTP/1.1 101 Switching Protocols\r\n{Upgrade}\r\nhalf" : "HTTP/1.1 200 OK\r\n\r\nhalf");
            ends.Writer.TryWrite(await Record.ExceptionAsync(connection.ReadToEndAsync));
        });
        using var folder = new TempFolder();
        var port = Ports.Free();
        await using var pico = await Deployment.StartAsync(
            $"db/tcp://127.0.0.1:{service.Port},web/127.0.0.1:{service.Port}", ["--proxy.ports-file", folder.Write("ports.yaml", $"db: 127.0.0.1:{port}")]);
        await using var forward = await ForwardProcess.StartAsync(pico.Proxy, "db");
        const string Get = "GET / HTTP/1.1\r\nHost: web.localhost\r\n";
        (int Port, string Request)[] atServer =
            [(port, Get), (pico.Proxy.Port, Get + Upgrade), (pico.Proxy.Port, "GET / HTTP/1.0\r\nHost: web.localhost\r\n")];
        (int Port, string Request)[] ways = killed switch
        {
            "forward" => [(forward.Port, Get)],
            "server" => atServer, // a session of forward is not cut, but waits for another server
            _ => [(forward.Port, Get), .. atServer],
        };
        var clients = await Task.WhenAll(ways.Select(way => BeginAsync(way.Port, way.Request)));

        (killed == "server" ? pico.Server.Process : killed == "agent" ? pico.Agent.Process : forward.Process).Signal(Sigkill);

        // A client of a killed agent, and a service of a killed server, first wait for the tunnel to resume.
        foreach (var client in clients)
        {
            if (killed != "agent")
                await Assert.ThrowsAsync<IOException>(client.ReadToEndAsync);
            if (killed != "server")
                Assert.IsType<IOException>(await ends.Reader.ReadAsync(TestContext.Current.CancellationToken));
            await client.DisposeAsync();
        }
    }

    private static async Task<RawConnection> BeginAsync(int port, string request)
    {
        var client = await RawConnection.ConnectAsync(new Uri($"http://127.0.0.1:{port}/"));
        await client.SendAsync(request + "\r\n");
        await client.ReadToAsync("half");
        return client;
    }
}
