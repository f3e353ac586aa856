using System.Net;
using System.Net.Sockets;
using System.Text.Json.Nodes;
using Pico.Benchmarks.Scale.Processes;
using Pico.Benchmarks.Scale.Reports;
using Pico.Benchmarks.Scale.Roll;

namespace Pico.Benchmarks.Scale.Clusters;

/// <summary>What four items in each of 1,000 PicoWorkloadClusters cost a server, compared with a rule for a prefix, and with a customer.</summary>
internal static class ItemPart
{
    private const string Audience = "pico-clients";
    private const string Database = $"{ResourceFeed.FirstName}-db";
    private const string Web = $"{ResourceFeed.FirstName}-web";
    private const int StepsPerRound = 500;
    private const double MaxGrowth = 1.1;
    private const double MaxKibibytes = 4;

    private static readonly byte[] Request = "GET / HTTP/1.1\r\nHost: db\r\n\r\n"u8.ToArray();

    public static async Task<ScaleResult> RunAsync(ScaleContext context, CancellationToken cancellationToken)
    {
        var (now, folder) = (context.Time.GetUtcNow(), context.Workspace.Temporary);
        var keys = Enumerable.Range(0, context.Sizes.WorkloadClusters).Select(_ => new ClusterSigner());
        Store[] stores = [.. keys.Select(key => new Store(key.Jwks, key.Sign(now)))];
        var own = new ClusterSigner();
        string[] options = ["--proxy.client-audience", Audience, "--upstream.auth.customers-file", CustomerFiles.Write(folder, 1, client: "shop/web")];
        context = context with { NodeEnvironment = new Dictionary<string, string> { ["TMPDIR"] = folder } };
        await using var byRule = new WatchingServer(context with { Pico = context.Baseline ?? context.Pico }, stores, new() { OwnKeys = own.Jwks });
        await using var byItem = new WatchingServer(context, stores, new() { OwnKeys = own.Jwks, HasItems = true });
        foreach (var server in (WatchingServer[])[byRule, byItem])
        {
            context.Say($"applying {stores.Length:N0} resources");
            await server.StartAsync("info", cancellationToken, options);
            await server.ApplyAsync(cancellationToken);
        }

        var moreBytes = await byItem.ReadLiveHeapAsync(cancellationToken) - await byRule.ReadLiveHeapAsync(cancellationToken);

        var service = Ports.Free();
        await using var echo = EchoVerb.Start(service);
        var ofStore = $"{Web}/127.0.0.1:{service},{Database}/tcp://127.0.0.1:{service}";
        var secret = await File.ReadAllTextAsync(CustomerFiles.SecretPath(folder, 0), cancellationToken);
        await using var ruleAgent = await byRule.StartAgentAsync(stores[0].Token, ofStore, cancellationToken);
        await using var itemAgent = await byItem.StartAgentAsync(stores[0].Token, ofStore, cancellationToken);
        await using var customer = await byItem.StartAgentAsync(secret, $"{CustomerFiles.EndpointId(0)}/tcp://127.0.0.1:{service}", cancellationToken);
        await using var sidecar = new WorkerSidecar(context, byItem.Proxy, own.Sign(now, claims => claims["aud"] = new JsonArray(Audience)), _ => { });
        var targets = await sidecar.GetAddressesAsync([CustomerFiles.EndpointId(0), Database], cancellationToken);
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false }) { DefaultRequestHeaders = { { "x-pico-endpoint", Web } } };

        context.Say("connections and requests");
        var costs = await WatchingServer.MeasureInTurnsAsync(
            StepsPerRound,
            [
                (byItem, _ => ConnectAsync(targets[0], cancellationToken)),
                (byItem, _ => ConnectAsync(targets[1], cancellationToken)),
                (byRule, server => http.GetStringAsync($"http://{server.Proxy}/", cancellationToken)),
                (byItem, server => http.GetStringAsync($"http://{server.Proxy}/", cancellationToken)),
            ]);
        var ran = $"Two servers with {stores.Length:N0} resources. One has a rule for a prefix in each, and is the baseline if there is one. "
            + "The other has four items in each. The median of the servers' CPU counts. Memory is the live heap before agents connect.";
        return new(ran,
        [
            ScaleFigure.AtMost("memory for the items of one resource", moreBytes / 1024 / stores.Length, MaxKibibytes, null, "0.0", " KiB"),
            ScaleFigure.AtMost($"connection through forward: item against customer ({costs[0]:N0} µs)", costs[1] / costs[0], MaxGrowth, null, "0.00", " ×"),
            ScaleFigure.AtMost($"request: public item against rule ({costs[2]:N0} µs)", costs[3] / costs[2], MaxGrowth, null, "0.00", " ×"),
        ]);
    }

    private static async Task ConnectAsync(IPEndPoint target, CancellationToken cancellationToken)
    {
        using var client = new TcpClient(target.AddressFamily);
        await client.ConnectAsync(target, cancellationToken);
        await client.GetStream().WriteAsync(Request, cancellationToken);
        using var reader = new StreamReader(client.GetStream());
        if (!(await reader.ReadToEndAsync(cancellationToken)).StartsWith("HTTP/1.1 200", StringComparison.Ordinal))
            throw new BenchmarkException($"The service behind {target} did not answer.");
    }
}
