using System.Globalization;
using System.Net;
using Pico.Benchmarks.Scale.Reports;
using Pico.Benchmarks.Targets;

namespace Pico.Benchmarks;

/// <summary>
/// The scenario <c>door</c>: the same transfers to one <c>proxy://</c> endpoint, through the client proxy and through the endpoint's own port.
/// </summary>
internal static class ClientProxyTransfer
{
    /// <summary>As given to <c>--scenarios</c>.</summary>
    public const string Name = "door";

    private const int Connections = 8;

    /// <summary>Two runs of one way differ by about this much.</summary>
    private const double Noise = 1.1;

    /// <summary>Measures both ways in turn, and reports the medians.</summary>
    public static async Task<ScaleResult> RunAsync(TargetContext context, RunPlan plan, CancellationToken cancellation)
    {
        var ports = Ports.Free(5);
        var (clientProxy, own, upstream) = (ports[0], ports[1], ports[2]);
        var key = Path.Combine(context.Workspace.Temporary, "clients");
        await RunPicoAsync(context, ["token", "key", "--out", context.Workspace.Temporary, "--name", "clients"], cancellation);
        var token = await RunPicoAsync(context, ["token", "mint", "--key", $"{key}.key", "--endpoints", RunningTarget.EndpointId, "--short"], cancellation);
        context = context with { SecuresTunnels = true };
        string[] options = ["--proxy.auth.public-key-files", $"{key}.pub", "--proxy.ports", $"{RunningTarget.EndpointId}=127.0.0.1:{own}?open"];
        await using var pico = new RunningTarget("pico", clientProxy,
        [
            Target.Server("server", context, clientProxy, upstream, ports[3], options),
            Target.AgentOf($"{RunningTarget.EndpointId}/proxy://?allow=127.0.0.1:{context.ServicePort}", "agent", context, upstream, ports[4]),
        ]);
        using var byClientProxy = CreateClient(context, clientProxy, new(RunningTarget.EndpointId, token));
        using var byPort = CreateClient(context, own, login: null);
        foreach (var client in new[] { byClientProxy, byPort })
            await pico.WaitForAsync("OK", "a request by SOCKS5", stop => ProbeAsync(client, stop), context.Time, cancellation);

        List<ScaleFigure> figures = [];
        foreach (var scenario in Scenario.All.Where(scenario => scenario.Name is "10m" or "upload-10m" or "small"))
        {
            await SampleAsync(byClientProxy, scenario, seconds: 1);
            await SampleAsync(byPort, scenario, seconds: 1);
            List<(Sample ClientProxy, Sample Port)> runs = [];
            for (var i = 0; i < plan.Repeat; i++)
                runs.Add((await SampleAsync(byClientProxy, scenario, plan.Seconds), await SampleAsync(byPort, scenario, plan.Seconds)));
            figures.Add(Figure($"{scenario.Name}: requests/s", runs, sample => sample.PerSecond));
            figures.Add(Figure($"{scenario.Name}: CPU µs per request", runs, sample => sample.Cpu * 1e6));
            var ratio = Median.Of(runs.Select(run => run.ClientProxy.Cpu / run.Port.Cpu));
            figures.Add(ScaleFigure.AtMost($"{scenario.Name}: CPU against the own port", ratio, Noise, null, "0.00", " ×"));
        }

        return new ScaleResult(
            $"`HttpClient` uses {Connections} kept connections by SOCKS5, in turn through the door and through `proxy.ports`. The tunnel has TLS. "
                + $"CPU is that of server and agent together. Medians of {plan.Repeat} runs.",
            figures);

        async Task<Sample> SampleAsync(HttpClient client, Scenario scenario, int seconds)
        {
            var body = scenario.IsUpload ? new byte[scenario.Bytes] : null;
            var (before, began) = (CpuSeconds(), context.Time.GetTimestamp());
            var requests = (await Task.WhenAll(Enumerable.Range(0, Connections).Select(_ => RepeatAsync()))).Sum();
            return new(requests / context.Time.GetElapsedTime(began).TotalSeconds, (CpuSeconds() - before) / requests);

            async Task<int> RepeatAsync()
            {
                var count = 0;
                for (; context.Time.GetElapsedTime(began).TotalSeconds < seconds; count++)
                    await TransferAsync(client, scenario.Path, body, cancellation);
                return count;
            }
        }

        double CpuSeconds() => pico.ReadUsage().Values.Sum(usage => usage.CpuSeconds);
    }

    private static ScaleFigure Figure(string what, List<(Sample ClientProxy, Sample Port)> runs, Func<Sample, double> value)
    {
        var (clientProxy, port) = (Median.Of(runs.Select(run => value(run.ClientProxy))), Median.Of(runs.Select(run => value(run.Port))));
        return new(what, string.Create(CultureInfo.InvariantCulture, $"{clientProxy:N1} (own port {port:N1})"));
    }

    private static HttpClient CreateClient(TargetContext context, int proxyPort, NetworkCredential? login) =>
        new(new SocketsHttpHandler { Proxy = new WebProxy($"socks5://127.0.0.1:{proxyPort}") { Credentials = login } })
        {
            BaseAddress = new($"http://127.0.0.1:{context.ServicePort}"),
        };

    private static async Task TransferAsync(HttpClient client, string path, byte[]? body, CancellationToken cancellation)
    {
        using var request = new HttpRequestMessage(body is null ? HttpMethod.Get : HttpMethod.Post, path);
        request.Content = body is null ? null : new ByteArrayContent(body);
        using var response = await client.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, cancellation);
        await response.EnsureSuccessStatusCode().Content.CopyToAsync(Stream.Null, cancellation);
    }

    private static async Task<string> ProbeAsync(HttpClient client, CancellationToken cancellation)
    {
        try
        {
            await TransferAsync(client, "/128", body: null, cancellation);
            return "OK";
        }
        catch (HttpRequestException failure)
        {
            return failure.Message;
        }
    }

    /// <summary>Gives the first line that <c>pico</c> prints.</summary>
    private static async Task<string> RunPicoAsync(TargetContext context, string[] arguments, CancellationToken cancellation) =>
        (await new Tool(context.Pico!.Server, "pico").RunAsync(arguments, cancellation)).Succeeded().Text.Split('\n')[0];

    private sealed record Sample(double PerSecond, double Cpu);
}
