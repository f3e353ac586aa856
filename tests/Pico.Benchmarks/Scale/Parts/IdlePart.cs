using Pico.Benchmarks.Processes;
using Pico.Benchmarks.Reports;
using Pico.Benchmarks.Scale.Processes;
using Pico.Benchmarks.Scale.Reports;

namespace Pico.Benchmarks.Scale.Parts;

/// <summary>What a tunnel costs a server while nothing happens but its keep-alive, and whether ten times as many cost more each.</summary>
internal static class IdlePart
{
    private const double RequiredKilobytes = 25;
    private const double AimedKilobytes = 10;

    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(3);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(50);

    public static async Task<ScaleResult> RunAsync(ScaleContext context, CancellationToken cancellation)
    {
        var servicePort = Ports.Free();
        await using var service = EchoVerb.Start(servicePort);
        var few = await MeasureAsync(context, context.Sizes.Tunnels / 10, servicePort, cancellation);
        var many = await MeasureAsync(context, context.Sizes.Tunnels, servicePort, cancellation);
        string[][] rows =
        [
            Row("time until all have registered", cost => $"{cost.Seconds:N1} s"),
            Row("CPU per registration", cost => $"{cost.RegistrationMilliseconds:N1} ms"),
            Row("memory per tunnel", cost => $"{cost.Kilobytes:N0} KB"),
            Row("idle share of a core", cost => $"{cost.IdleCores * 100:N1} %"),
        ];
        return new ScaleResult(
            $"One server with {few.Tunnels:N0} agents, then a new one with {many.Tunnels:N0}. Each agent has one endpoint and one wss:// tunnel with a token. "
                + "The agents run in processes of the benchmark, which begin at most 1,000 a second. "
                + $"Memory is the growth of the server's resident memory until {2 * context.Sizes.Idle.TotalSeconds:N0} s after the last registration. "
                + "The idle CPU is that of the second half of this time. At the end every endpoint answered a request. "
                + $"The key exchange was {KeyExchange.Group}.",
            [
                ScaleFigure.AtMost("server memory per idle tunnel", many.Kilobytes, RequiredKilobytes, AimedKilobytes, "0.0", " KB"),
                Growth("time to register", cost => cost.Seconds / cost.Tunnels),
                Growth("the server's CPU to register", cost => cost.RegistrationMilliseconds),
                Growth("memory", cost => cost.Kilobytes),
                new("server, resident: with all, at its peak", $"{many.Usage.ResidentBytes / 1e6:N0} MB, {many.Usage.PeakResidentBytes / 1e6:N0} MB"),
            ])
        {
            Summary = MarkdownTable.Of(["tunnels", $"{few.Tunnels:N0}", $"{many.Tunnels:N0}"], rows),
        };

        string[] Row(string what, Func<Cost, string> text) => [what, text(few), text(many)];

        ScaleFigure Growth(string what, Func<Cost, double> perTunnel) =>
            ScaleFigure.AtMost($"{what} per tunnel, {many.Tunnels:N0} against {few.Tunnels:N0}", perTunnel(many) / perTunnel(few), 1, null, "0.00", " ×");
    }

    private static async Task<Cost> MeasureAsync(ScaleContext context, int count, int servicePort, CancellationToken cancellation)
    {
        var (sizes, time) = (context.Sizes, context.Time);
        await using var node = await PicoNode.StartAsync("server", context, NodePorts.Take(1)[0], [], cancellation);
        await node.ReadMetricAsync("pico_tunnels", cancellation);
        var before = node.ReadUsage();
        context.Say($"a server without tunnels: {before.ResidentBytes / 1e6:N1} MB; {count:N0} agents connect");

        var start = time.GetTimestamp();
        await using var herd = new AgentHerd(new HerdPlan([node.TunnelUrl], $"127.0.0.1:{servicePort}", count), context);
        // The agents tell when they are registered. To ask the server again and again would add to its CPU.
        while (herd.Ready < count)
        {
            node.ThrowIfExited();
            herd.ThrowIfExited();
            if (time.GetElapsedTime(start) > Patience)
                throw new BenchmarkException($"{herd.Ready:N0} of {count:N0} agents are registered after {Patience.TotalSeconds:N0} s.");
            await Task.Delay(PollInterval, time, cancellation);
        }

        var (connected, registered) = (time.GetElapsedTime(start), node.ReadUsage());
        context.Say($"all are registered after {connected.TotalSeconds:N1} s; idle for {2 * sizes.Idle.TotalSeconds:N0} s");

        await Task.Delay(sizes.Idle, time, cancellation);
        var idle = node.ReadUsage();
        await Task.Delay(sizes.Idle, time, cancellation);
        var after = node.ReadUsage();
        var heap = await node.ReadMetricAsync("dotnet_gc_last_collection_heap_size_bytes", cancellation);
        var tunnels = await node.ReadMetricAsync("pico_tunnels", cancellation);
        if (tunnels != count)
            throw new BenchmarkException($"{tunnels:N0} of {count:N0} tunnels are left after {2 * sizes.Idle.TotalSeconds:N0} s.\n{node.LastLines()}");
        herd.ThrowIfExited();
        context.Say($"the server's managed heap: {heap / 1e6:N0} MB; all agents: {herd.ReadUsage().ResidentBytes / 1e6:N0} MB; a request to each endpoint");
        await EndpointCheck.RunAsync(node, herd.Plan.Endpoints, cancellation);

        return new Cost(
            count, connected.TotalSeconds, (registered.CpuSeconds - before.CpuSeconds) * 1000 / count,
            (after.ResidentBytes - before.ResidentBytes) / (double)count / 1000, (after.CpuSeconds - idle.CpuSeconds) / sizes.Idle.TotalSeconds, after);
    }

    private sealed record Cost(int Tunnels, double Seconds, double RegistrationMilliseconds, double Kilobytes, double IdleCores, ProcessUsage Usage);
}
