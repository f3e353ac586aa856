using System.Net;
using Pico.Benchmarks.Scale.Processes;

namespace Pico.Benchmarks.Soak;

/// <summary>One of the three servers. It has a loopback address of its own, so that no outgoing connection takes its ports while it restarts.</summary>
internal sealed class SoakNode(SoakContext context, int number, NodePorts ports, HttpClient client)
{
    private readonly IPAddress _address = new([127, 0, 0, (byte)(10 + number)]);
    private int _pods;

    /// <summary>Its process.</summary>
    public SoakProgram Program { get; } = context.Own(new SoakProgram(context, $"node-{number}", isServer: true));

    /// <summary>Where clients connect.</summary>
    public IPEndPoint Proxy => new(_address, ports.Proxy);

    /// <summary>Where agents connect.</summary>
    public IPEndPoint Upstream => new(_address, ports.Upstream);

    /// <summary>Where other nodes connect.</summary>
    public IPEndPoint Gossip => new(_address, ports.Gossip);

    private IPEndPoint Admin => new(_address, ports.Admin);

    /// <summary>Starts it, and waits until it is ready. A new pod has a new ID, while a container that has crashed keeps its own.</summary>
    public async Task StartAsync(string[] options, bool isNewPod)
    {
        _pods += isNewPod ? 1 : 0;
        string[] arguments =
        [
            "server", "--node-id", $"{Program.Name}-{_pods}", "--proxy.bind-addr", $"{Proxy}", "--upstream.bind-addr", $"{Upstream}",
            "--cluster.bind-addr", $"{Gossip}", "--admin.bind-addr", $"{Admin}", .. options,
        ];
        await Program.StartAsync(arguments, "listens for clients");
        await context.PollAsync(async () =>
        {
            using var answer = await client.GetAsync($"http://{Admin}/ready", context.Stopping);
            return answer.IsSuccessStatusCode ? null : $"{Program.Name} is not ready.";
        });
    }

    /// <summary>A page of its admin port.</summary>
    public Task<string> ReadAsync(string path) => client.GetStringAsync($"http://{Admin}{path}", context.Stopping);
}
