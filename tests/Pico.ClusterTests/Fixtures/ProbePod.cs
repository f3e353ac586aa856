using System.Text.Json;
using Pico.ClusterTests.Remote;

namespace Pico.ClusterTests.Fixtures;

/// <summary>A pod that finds out which addresses it can open a TCP connection to. It listens on <see cref="Port"/>.</summary>
internal sealed class ProbePod(Kubectl kubectl, string @namespace, string name, string address)
{
    public const int Port = 8080;

    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);

    /// <summary>Its own address and port.</summary>
    public string Address => address;

    public static async Task<ProbePod> StartAsync(Kubectl kubectl, string @namespace, string name)
    {
        await kubectl.ApplyAsync(@namespace, ClientPod.Manifest(name, $"exec node -e 'net.createServer(peer => peer.destroy()).listen({Port})'"));
        var pod = await kubectl.UntilAsync($"{name} runs", @namespace, $"pod/{name}", Patience, PicoRelease.IsReady);
        return new(kubectl, @namespace, name, IPFamily.WithPort(pod["status"]!["podIP"], Port));
    }

    /// <summary>Sets a label, such as <c>peer=admin</c>.</summary>
    public Task LabelAsync(string label) => kubectl.RunAsync("label", $"pod/{name}", label, "--overwrite", "--namespace", @namespace);

    /// <summary>Tries all <paramref name="addresses"/> at once, until exactly the <paramref name="expected"/> ones accept.</summary>
    public async Task UntilReachesOnlyAsync(IEnumerable<string> addresses, params string[] expected)
    {
        var script = $$"""
            for (const address of {{JsonSerializer.Serialize(addresses)}}) {
              const [, host, port] = address.match(/^\[?(.+?)\]?:(\d+)$/);
              const socket = net.connect({ host, port, timeout: 2000 }, () => { console.log(address); socket.destroy(); });
              socket.on('timeout', () => socket.destroy()).on('error', () => {});
            }
            """;
        string[] reached = [];
        try
        {
            await Eventually.TrueAsync($"{name} reaches only [{string.Join(", ", expected)}]", Patience, async _ =>
            {
                var output = await kubectl.RunAsync("exec", name, "--namespace", @namespace, "--", "node", "-e", script);
                reached = output.Split('\n', StringSplitOptions.RemoveEmptyEntries);
                return reached.ToHashSet().SetEquals(expected);
            });
        }
        catch (TimeoutException e)
        {
            throw new TimeoutException($"{e.Message}; it has reached [{string.Join(", ", reached)}]", e);
        }
    }
}
