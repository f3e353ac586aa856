using System.Net;
using System.Net.ServerSentEvents;
using Grpc.Core;
using Grpc.Net.Client;
using Microsoft.AspNetCore.Http.Connections;
using Microsoft.AspNetCore.SignalR.Client;
using Orders.Rpc;
using Pico.IntegrationTests.Fixtures;
using Pico.IntegrationTests.Installing;

namespace Pico.IntegrationTests.AspNetCore;

/// <summary>The sample serves real clients through the tunnel.</summary>
public sealed class SampleTests
{
    [Fact]
    public Task Sample_ServesEveryProtocolByTheTunnel_AndItsAdminRoutesOnlyOnItsPort() => CheckAsync(native: null);

    /// <summary>It compiles native code for minutes, so <c>make test</c> leaves it out: <c>--filter-trait Runs=BeforeRelease</c>.</summary>
    [Fact]
    [Trait("Runs", "BeforeRelease")]
    public async Task Sample_PublishedAsNativeAot_DoesTheSame()
    {
        using var folder = new TempFolder();

        // Each warning about trimming is an error.
        await Installed.RunAsync(folder, $"dotnet publish '{SampleProcess.Folder}' --runtime linux-{ReleaseFolder.Architecture} --output .");

        Assert.False(File.Exists(folder.File("Orders.dll")));
        await CheckAsync(folder.File("Orders"));
    }

    private static async Task CheckAsync(string? native)
    {
        await using var server = await ServerProcess.StartAsync();
        await using var sample = await SampleProcess.StartAsync([server], native);
        using var deadline = Deadline.After(2 * TunneledApp.Patience);
        using var tunnel = TunneledApp.CreateClient(server.Proxy, "orders", from: "127.0.0.2");
        using var rpc = TunneledApp.CreateClient(server.Proxy, "orders-grpc");
        using var port = TunneledApp.CreateClient(sample.Port, "orders");

        Assert.Equal("127.0.0.2 by the tunnel", await tunnel.GetStringAsync("/api/caller"));
        Assert.Equal("127.0.0.1 by a port", await port.GetStringAsync("/api/caller"));
        Assert.Contains("\"tunnels\":", await port.GetStringAsync("/admin/tunnel"), StringComparison.Ordinal);
        Assert.Equal(HttpStatusCode.NotFound, (await tunnel.GetAsync("/admin/tunnel")).StatusCode);
        Assert.Equal(HttpStatusCode.NotFound, (await rpc.GetAsync("/admin/tunnel")).StatusCode);
        await CheckEventsAsync(tunnel, deadline.Token);
        await CheckGrpcAsync(server.Proxy, deadline.Token);
        foreach (var transport in new[] { HttpTransportType.WebSockets, HttpTransportType.ServerSentEvents, HttpTransportType.LongPolling })
            await CheckHubAsync(server.Proxy, transport, deadline.Token);
        await sample.StopAsync();
    }

    private static async Task CheckEventsAsync(HttpClient tunnel, CancellationToken deadline)
    {
        using var placed = await tunnel.PostAsync("/api/orders/tea", content: null, deadline);
        Assert.Equal(new Order(1, "tea"), await placed.Content.ReadFromJsonAsync<Order>(deadline));
        await using var events = await tunnel.GetStreamAsync("/api/orders", deadline);

        (await tunnel.PostAsync("/api/orders/milk", content: null, deadline)).EnsureSuccessStatusCode();

        var received = await SseParser.Create(events).EnumerateAsync(deadline).Select(item => item.Data).Take(2).ToArrayAsync(deadline);
        Assert.Equal(["""{"number":1,"item":"tea"}""", """{"number":2,"item":"milk"}"""], received);
    }

    private static async Task CheckGrpcAsync(Uri proxy, CancellationToken deadline)
    {
        using var channel = GrpcChannel.ForAddress(proxy, new() { HttpHandler = new SocketsHttpHandler { UseProxy = false }, DisposeHttpClient = true });
        var client = new Ordering.OrderingClient(channel);
        var call = new CallOptions(new Metadata { { "x-pico-endpoint", "orders-grpc" } }, cancellationToken: deadline);
        using var watch = client.Watch(new(), call);

        var placed = await client.PlaceAsync(new() { Item = "grpc" }, call);

        Assert.Equal(placed, await watch.ResponseStream.ReadAllAsync(deadline).FirstAsync(order => order.Item == "grpc", deadline));
    }

    private static async Task CheckHubAsync(Uri proxy, HttpTransportType transport, CancellationToken deadline)
    {
        await using var hub = new HubConnectionBuilder().WithUrl(new Uri(proxy, "/hub"), transport, options =>
        {
            options.Headers["x-pico-endpoint"] = "orders";
            options.Proxy = new WebProxy();
        }).Build();
        await hub.StartAsync(deadline);
        var seen = hub.StreamAsync<Order>("Watch", deadline).FirstAsync(order => order.Item == $"{transport}", deadline).AsTask();

        var placed = await hub.InvokeAsync<Order>("Place", $"{transport}", deadline);

        Assert.Equal(placed, await seen);
    }

    private sealed record Order(int Number, string Item);
}
