using System.Security.Cryptography;
using Pico.IntegrationTests.Fixtures;
using Pico.IntegrationTests.Page;

namespace Pico.IntegrationTests.MixedVersions;

/// <summary><c>forward</c> and the list of connections, in a cluster that has a node of 0.3.0.</summary>
[Slow(OnlyWaits = true)]
public sealed class MixedForwardTests
{
    [Fact(Timeout = 900_000)]
    public async Task Forward_AtAReleasedNode_NeverConnectsWithoutItsDestination_AndTheListSaysWhatItLacks()
    {
        var old = await ReleasedPrograms.GetAsync(ReleasedPrograms.Fourth);
        var gossip = Ports.Free();
        string[] shared = ["--cluster.key", Convert.ToBase64String(RandomNumberGenerator.GetBytes(32))];
        await using var today = await ServerProcess.StartAsync([.. StatusPageTests.Options("today", gossip, gossip), .. shared]);
        await using var then = ServerProcess.Launch(ServerAddresses.Free([]), old, [.. StatusPageTests.Options("then", Ports.Free(), gossip), .. shared]);
        await then.WaitUntilReadyAsync();
        await using var service = RawService.Start(async connection =>
        {
            await connection.SendAsync("hello");
            await connection.ReadToEndAsync();
        });
        var target = $"127.0.0.1:{service.Port}";
        await using var agent = AgentProcess.Launch(then.Upstream, $"db/tcp://{target},net/proxy://?allow={target}", old, "--connections", "1");
        await ServerProcess.WaitUntilKnownAsync([today], "db", "net");
        var (refused, plain, relayed) = (Ports.Free(), Ports.Free(), Ports.Free());
        await using var atOld = await ForwardAsync(then, $"{refused}=net/{target}", $"{plain}=db");
        await using var atNew = await ForwardAsync(today, $"{relayed}=net/{target}");

        // Without its destination, the proxy endpoint would accept this client, and serve its request.
        var asked = await Command.RunAsync(Tool.Curl, "-sS", "--noproxy", "", "-x", $"socks5://127.0.0.1:{refused}", $"http://{target}");
        Assert.NotEqual(0, asked.ExitCode);
        await atOld.WaitForLogAsync($"net/{target}: the server (pico/0.3.0");
        Assert.Contains("is too old to support destinations", atOld.Log, StringComparison.Ordinal);
        await using var first = await RawConnection.ConnectAsync(new($"tcp://127.0.0.1:{plain}"));
        await using var second = await RawConnection.ConnectAsync(new($"tcp://127.0.0.1:{relayed}"));
        Assert.Equal(("hello", "hello"), (await first.ReadTextAsync(5), await second.ReadTextAsync(5)));

        var listed = (await PicoProgram.RunAsync("status", "connections", "--server", $"{today.Admin}")).Succeeded().Text;
        Assert.Matches($@"\nnet +{target} .* forward +today .*\nincomplete: +no response from then \(servers older than 0.4.0", listed);
        var unknown = await PicoProgram.RunAsync("status", "connections", "--server", $"{then.Admin}");
        Assert.Contains("older than this CLI", unknown.Error, StringComparison.Ordinal);
    }

    private static async Task<BackgroundProcess> ForwardAsync(ServerProcess server, params string[] ports)
    {
        var forward = PicoProgram.Start("forward", [.. ports, "--server", server.Proxy.GetLeftPart(UriPartial.Authority)]);
        await forward.WaitForLogAsync("Forwarding ");
        return forward;
    }
}
