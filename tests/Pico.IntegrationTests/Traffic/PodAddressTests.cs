using Pico.Core;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Traffic;

/// <summary>The address from which a sidecar's clients come, in pods of each IP family. A network namespace stands for the pod.</summary>
public sealed class PodAddressTests
{
    private const string V4 = "10.1.0.5";
    private const string V6 = "fd00::5";

    // Each port answers with its client's address.
    private const string Application = """
        const listeners = [{host: "::"}, {host: "0.0.0.0"}, {host: "::", ipv6Only: true}, {host: "127.0.0.1"}, {host: "::1"}];
        listeners.forEach((listener, n) => require("http")
          .createServer((request, response) => response.end(request.socket.remoteAddress.replace("::ffff:", "") + " "))
          .listen({...listener, port: 4000 + n}, () => console.log(`listens on ${4000 + n}`)));
        """;

    [Theory]
    [InlineData(V4, $"{V4} {V4} ::1 127.0.0.1 ::1")]
    [InlineData(V6, $"{V6} 127.0.0.1 {V6} 127.0.0.1 ::1")]
    [InlineData($"{V6},{V4}", $"{V6} {V4} {V6} 127.0.0.1 ::1")]
    public async Task Clients_ComeFromThePodsAddress_UnlessOnlyLoopbackLeadsToTheApplication(string addresses, string clients)
    {
        await using var pod = await Site.CreateAsync("", addresses.Split(','));
        await pod.StartAsync("listens on 4004", Tool.Node.Require(), "-e", Application);
        await pod.StartAsync("listens for clients", [.. PicoProgram.Pico, "server", "--cluster.bind-addr", "127.0.0.1:0"]);
        var agent = await pod.StartAgentAsync("endpoints: [a/4000, b/4001, c/4002, d/4003, e/4004]", $"{PodAddresses.Variable}={addresses}");
        await agent.WaitForLogAsync("Registered e/");

        var answers = await pod.RunAsync("for id in a b c d e; do curl -sS -H \"x-pico-endpoint: $id\" 127.0.0.1:8000; done");

        Assert.Equal(clients, answers.Succeeded().Text.Trim());
    }
}
