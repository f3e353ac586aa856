using System.Net;
using System.Net.ServerSentEvents;
using System.Text.Json;
using Pico.Model;
using Pico.Server.Admin.Streaming;
using Pico.Server.Proxy.Ports;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel.Protocol;

namespace Pico.Tests.Server.Admin.Streaming;

/// <summary>The stream that the controller follows.</summary>
public sealed class ChangeStreamTests
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact(Timeout = 120_000)]
    public async Task Stream_SaysEverythingOnce_AndThenOnlyWhatChanges()
    {
        await using var scene = await FleetScene.StartAsync(options => options.Proxy.Ports = [Http("acme-web"), Http("bolt-web")]);
        var acme = await scene.ConnectAsync(0, "acme", "web");
        Assert.NotNull(await acme.RegisterAsync("acme-dd"));
        Assert.NotNull(await acme.RegisterAsync("acme-bd"));
        await scene.Cluster[0].PortsAsync(page => page.Items[0].Refusal?.Reason.Contains("'acme-bd' was", StringComparison.Ordinal) == true);
        await using var stream = FollowAsync(scene.Cluster[0]).GetAsyncEnumerator(Cancel);

        var (name, first) = await NextAsync(stream);
        // A retry that gets an earlier answer, and a client, are no news.
        Assert.NotNull(await acme.RegisterAsync("acme-dd"));
        Assert.Equal(HttpStatusCode.OK, await scene.RequestAsync(0, "acme-web"));
        await scene.ConnectAsync(0, "bolt", "web");
        var coming = await UntilAsync(stream, change => change.Customers!.Any(customer => customer.Serves("bolt-web")));
        scene.Change("bolt", _ => null);
        var going = await UntilAsync(stream, change => change.RemovedCustomers!.Contains("bolt"));

        Assert.Equal(("status", 2, "acme"), (name, first.Items.Count, Assert.Single(first.Customers!).Name));
        Assert.Contains("acme-bd", first.Customers![0].LastRefusal!.Reason, StringComparison.Ordinal);
        Assert.All(coming.Concat(going).SelectMany(change => change.Items), port => Assert.Equal("bolt-web", port.Endpoint));
        Assert.All(coming.Concat(going).SelectMany(change => change.Customers!), customer => Assert.Equal("bolt", customer.Name));
    }

    [Fact(Timeout = 120_000)]
    public async Task Service_ThatRefuses_IsReportedUntilItAnswers()
    {
        await using var scene = await FleetScene.StartAsync(options => options.Proxy.Ports = [Http("acme-web")]);
        var agent = await scene.ConnectAsync(0, "acme", "web");
        var (serve, isDown) = (agent.Handler.Serve!, true);
        agent.Handler.AutoAccept = false;
        agent.Handler.Serve = opened =>
        {
            if (Volatile.Read(ref isDown))
            {
                opened.Refuse(StreamError.ServiceUnreachable, "tcp://10.0.0.5:80: 10.0.0.5:80: Connection refused");
                return Task.CompletedTask;
            }

            opened.Accept();
            return serve(opened);
        };
        await using var stream = FollowAsync(scene.Cluster[0]).GetAsyncEnumerator(Cancel);

        Assert.Equal(HttpStatusCode.BadGateway, await scene.RequestAsync(0, "acme-web"));
        await UntilAsync(stream, change => change.Customers!.Any(customer => customer.ServiceErrorOf("acme-web") is not null));
        const string Error = "The agent cannot connect to the service: tcp://10.0.0.5:80: Connection refused.";
        Assert.Equal(Error, (await scene.Cluster[0].PortAsync("acme-web")).Service?.Error);
        await scene.CustomerAsync("acme", customer => customer.Endpoints[0].Reason?.EndsWith(Error, StringComparison.Ordinal) == true);
        Volatile.Write(ref isDown, false);
        Assert.Equal(HttpStatusCode.OK, await scene.RequestAsync(0, "acme-web"));

        await UntilAsync(stream, change => change.Items is [{ Service: { Error: null } }]);
    }

    private static PortOptions Http(string endpoint) => PortClients.Port(endpoint) with { Protocol = PortProtocol.Http };

    private static async IAsyncEnumerable<SseItem<string>> FollowAsync(TestServer server)
    {
        using var http = new HttpClient { DefaultRequestHeaders = { { "Accept", EventStream.MediaType }, { ChangeStream.HeaderName, "1" } } };
        await using var body = await http.GetStreamAsync($"http://{server.Server.AdminAddress}/status/ports", Cancel);
        await foreach (var message in SseParser.Create(body).EnumerateAsync(Cancel))
            yield return message;
    }

    private static async Task<(string Name, PortChanges Change)> NextAsync(IAsyncEnumerator<SseItem<string>> stream)
    {
        Assert.True(await stream.MoveNextAsync());
        return (stream.Current.EventType, JsonSerializer.Deserialize(stream.Current.Data, PortChanges.Json)!);
    }

    private static async Task<List<PortChanges>> UntilAsync(IAsyncEnumerator<SseItem<string>> stream, Predicate<PortChanges> isLast)
    {
        var changes = new List<PortChanges>();
        do
            changes.Add((await NextAsync(stream)).Change);
        while (!isLast(changes[^1]));
        return changes;
    }
}
