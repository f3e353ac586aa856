using System.Net.Sockets;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Traffic;

/// <summary>Postfix relays mail for loopback, from which an agent connects. It runs in a closed network, and without any program that delivers.</summary>
[Slow]
public sealed class PostfixTests
{
    private const int Plain = 8025, Version1 = 8026, Version2 = 8027;
    private const string Stranger = "203.0.113.7";

    [Fact(Timeout = 180_000)]
    public async Task BehindSendProxy_ItRefusesAStrangersMail_ForAnotherDomain()
    {
        using var folder = new TempFolder();
        await using var network = await ClosedNetwork.CreateAsync();
        await using var postfix = await StartPostfixAsync(network, folder);
        await using var server = ServerProcess.Launch(
            ServerAddresses.Of("127.0.0.1", 8000, 8001, 8002),
            network.Inside,
            "--proxy.ports",
            $"plain=:{Plain}?open=true,one=:{Version1}?open=true,two=:{Version2}?open=true");
        const string Endpoints = "plain/tcp://127.0.0.1:25,one/tcp://127.0.0.1:26?send-proxy=v1&health=tcp,two/tcp://127.0.0.1:26?send-proxy=v2&health=tcp";
        await using var agent = AgentProcess.Launch(server.Upstream, Endpoints, network.Inside);
        await network.WaitUntilKnownAsync(server, "plain", "one", "two");

        Assert.StartsWith("250", await OfferAsync(network, Stranger, Plain, "ann@example.net"), StringComparison.Ordinal);
        await agent.Process.WaitForLogAsync("set send-proxy=v2");
        foreach (var port in new[] { Version1, Version2 })
        {
            Assert.Contains("Relay access denied", await OfferAsync(network, Stranger, port, "ann@example.net"), StringComparison.Ordinal);
            Assert.Contains("Relay access denied", await OfferAsync(network, "2001:db8::7", port, "ann@example.net"), StringComparison.Ordinal);
            Assert.StartsWith("250", await OfferAsync(network, Stranger, port, "ann@example.com"), StringComparison.Ordinal);
            Assert.StartsWith("250", await OfferAsync(network, "10.1.0.7", port, "ann@example.net"), StringComparison.Ordinal);
        }
    }

    private static async Task<string> OfferAsync(ClosedNetwork network, string source, int port, string recipient)
    {
        await using var client = new RawConnection(await network.ConnectAsync(source, port));
        var answer = await client.ReadToAsync("\r\n");
        foreach (var command in new[] { "HELO client.example.org", "MAIL FROM:<bob@example.org>", $"RCPT TO:<{recipient}>" })
        {
            Assert.StartsWith("2", answer, StringComparison.Ordinal);
            await client.SendAsync($"{command}\r\n");
            answer = await client.ReadToAsync("\r\n");
        }

        return answer;
    }

    private static async Task<BackgroundProcess> StartPostfixAsync(ClosedNetwork network, TempFolder folder)
    {
        var master = Tool.Postfix.Require();
        folder.Write("main.cf", $"""
            compatibility_level = 3.6
            queue_directory = {folder.File("queue")}
            data_directory = {folder.File("data")}
            maillog_file = /dev/stdout
            myhostname = mail.example.com
            mydestination = example.com
            mynetworks = 127.0.0.0/8 10.1.0.0/24
            inet_interfaces = loopback-only
            alias_maps =
            local_recipient_maps =
            smtpd_peername_lookup = no
            smtpd_client_connection_count_limit = 0

            """);
        folder.Write("master.cf", """
            127.0.0.1:25 inet n - n - - smtpd
            127.0.0.1:26 inet n - n - - smtpd -o smtpd_upstream_proxy_protocol=haproxy
            cleanup unix n - n - 0 cleanup
            rewrite unix - - n - - trivial-rewrite
            postlog unix-dgram n - n - 1 postlogd

            """);
        // Postfix waits until a configuration file is some seconds old.
        await network.Space.RunAsync($"""
            cd {folder.Path}
            chmod 755 .
            touch -d '1 minute ago' main.cf master.cf
            install -d queue/pid
            install -d -o postfix data queue/private queue/public queue/incoming
            """);
        var process = BackgroundProcess.StartDaemon("Postfix", [.. network.Space.Launcher, master, "-c", folder.Path, "-s"]);
        await process.WaitUntilAsync("Postfix listens", async _ =>
        {
            try
            {
                using var socket = await network.ConnectAsync("127.0.0.1", 25);
                return true;
            }
            catch (SocketException)
            {
                return false;
            }
        });
        return process;
    }
}
