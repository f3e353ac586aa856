using System.Net;
using System.Net.Sockets;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Workers;

/// <summary><c>forward PORT=*</c> at its limits, with the heap that a container of 128 MiB gives it.</summary>
[Slow]
[Collection(nameof(Alone))]
public sealed class ManyTargetsTests : IAsyncDisposable
{
    private const string Key = "0123456789abcdef";
    private const string HeapOf128MiB = "6000000";

    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });
    private readonly TempFolder _folder = new();
    private readonly DisposableStack _owned = new();
    private readonly int _port = Ports.Free();
    private readonly string _probes = $"127.0.0.1:{Ports.Free()}";

    [Fact(Timeout = 600_000)]
    public async Task Sidecar_With5000Addresses_KeepsThemThroughAKill_AndCarries1000ConnectionsTo200Endpoints()
    {
        var server = _owned.Add(await ServerProcess.StartAsync());
        var areOpen = new TaskCompletionSource();
        var services = Enumerable.Range(0, 200).Select(i => $"c{i}/tcp://127.0.0.1:{_owned.Add(StartGreeting($"c{i}\n", areOpen.Task)).Port}");
        _owned.Add(await AgentProcess.StartAsync(server.Upstream, string.Join(',', services)));
        var sidecar = await StartSidecarAsync(server.Proxy);
        var addresses = new List<IPAddress>();
        for (var i = 0; i < 5_000; i++)
            addresses.Add(await PostAsync($"c{i}"));

        await sidecar.DisposeAsync(); // SIGKILL
        sidecar = await StartSidecarAsync(server.Proxy);
        var connections = new List<RawConnection>();
        for (var i = 0; i < 1_000; i++)
        {
            connections.Add(await ConnectAsync(addresses[i % 200]));
            Assert.Equal($"c{i % 200}", (await connections[i].ReadToAsync("\n")).TrimEnd());
        }

        var echoing = Task.WhenAll(connections.Select(EchoAsync));
        areOpen.SetResult();
        await echoing;
        Assert.Distinct(addresses);
        Assert.Equal(addresses[^1], await PostAsync("c4999"));
        Assert.Contains("5000 already assigned", sidecar.Log, StringComparison.Ordinal);
        Assert.StartsWith("429 a forwarder supports at most 5000 targets. Send a DELETE", await AskAsync(HttpMethod.Post, "more"), StringComparison.Ordinal);
        await AskAsync(HttpMethod.Delete, "c0");
        Assert.DoesNotContain(await PostAsync("more"), addresses);
    }

    [Theory(Timeout = 600_000)]
    [InlineData("1800000", null, "its limit of 32 MiB of memory. Send a DELETE request for the targets that you no longer need, or raise the limit")]
    [InlineData(HeapOf128MiB, 512,
        "its limit of 512 file descriptors. Send a DELETE request for the targets that you no longer need, or raise the limit (ulimit -n)")]
    public async Task Sidecar_WithTooLittleRoom_RefusesFurtherTargets_AndStillCarriesConnections(string heap, int? openFiles, string advice)
    {
        var server = _owned.Add(await ServerProcess.StartAsync());
        _owned.Add(await AgentProcess.StartAsync(server.Upstream, $"db/tcp://127.0.0.1:{_owned.Add(RawService.Echoing()).Port}"));
        await StartSidecarAsync(server.Proxy, heap, openFiles);
        var (address, answer) = (await PostAsync("db"), "200");

        for (var i = 0; answer.StartsWith("200", StringComparison.Ordinal); i++)
            answer = await AskAsync(HttpMethod.Post, $"c{i}");

        Assert.StartsWith("429 ", answer, StringComparison.Ordinal);
        Assert.Contains(advice, answer, StringComparison.Ordinal);
        for (var i = 0; i < 20; i++)
            await EchoAsync(await ConnectAsync(address));
        await AskAsync(HttpMethod.Delete, "c0");
        await PostAsync("more");
    }

    [Fact(Timeout = 600_000)]
    public async Task Customer_ThatTakesAllDescriptorsItCan_LeavesSomeForTheOthers()
    {
        var (server, echo) = (_owned.Add(await ServerProcess.StartAsync()), _owned.Add(RawService.Echoing()));
        _owned.Add(await AgentProcess.StartAsync(server.Upstream, $"greedy/tcp://127.0.0.1:{echo.Port},well/tcp://127.0.0.1:{echo.Port}"));
        var sidecar = await StartSidecarAsync(server.Proxy, openFiles: 1024);
        var greedy = await PostAsync("greedy");

        Exception? refusal = null;
        while (refusal is null)
            refusal = await Record.ExceptionAsync(async () => await EchoAsync(await ConnectAsync(greedy)));

        for (var i = 0; i < 50; i++)
            await EchoAsync(await ConnectAsync(await PostAsync("well")));
        await sidecar.WaitForLogAsync("reserved for other endpoints; close some, or raise the file descriptor limit");
    }

    [Fact(Timeout = 600_000)]
    public async Task Customer_BesideOneThatStallsOneThatIsOfflineAndOneThatIsSilent_IsServed()
    {
        var server = _owned.Add(await ServerProcess.StartAsync());
        var (echo, block) = (_owned.Add(RawService.Echoing()), new byte[64 * 1024]);
        var flood = _owned.Add(RawService.Start(async connection =>
        {
            while (true)
                await connection.SendAsync(block);
        }));
        _owned.Add(await AgentProcess.StartAsync(server.Upstream, $"stalled/tcp://127.0.0.1:{flood.Port}"));
        _owned.Add(await AgentProcess.StartAsync(server.Upstream, $"well/tcp://127.0.0.1:{echo.Port}"));
        var silent = _owned.Add(await AgentProcess.StartAsync(server.Upstream, $"silent/tcp://127.0.0.1:{echo.Port}"));
        await StartSidecarAsync(server.Proxy);
        var earlier = await ConnectAsync(await PostAsync("well"));
        await EchoAsync(earlier);

        await silent.Process.FreezeAsync();
        for (var i = 0; i < 200; i++)
            await (await ConnectAsync(await PostAsync("stalled"))).ReadTextAsync(1);
        for (var i = 0; i < 20; i++)
        {
            await ConnectAsync(await PostAsync("silent"));
            await Record.ExceptionAsync(async () => await ConnectAsync(await PostAsync("offline"))); // its reset may come at once
            await EchoAsync(await ConnectAsync(await PostAsync("well")));
        }

        await EchoAsync(earlier);
        Assert.Equal("200 ok", await AskAsync(HttpMethod.Get, "well"));
    }

    public async ValueTask DisposeAsync()
    {
        await _owned.DisposeAsync();
        _http.Dispose();
        _folder.Dispose();
    }

    private static RawService StartGreeting(string greeting, Task echoesAfter) => RawService.Start(async connection =>
    {
        await connection.SendAsync(greeting);
        await echoesAfter;
        await connection.SendAsync(await connection.ReadTextAsync(1));
    });

    private static async Task EchoAsync(RawConnection connection)
    {
        await connection.SendAsync("?");
        Assert.Equal("?", await connection.ReadTextAsync(1));
    }

    private async Task<BackgroundProcess> StartSidecarAsync(Uri proxy, string heap = HeapOf128MiB, int? openFiles = null)
    {
        var environment = new Dictionary<string, string> { ["DOTNET_GCHeapHardLimit"] = heap, ["PICO_PORTS_KEY"] = Key };
        var server = proxy.GetLeftPart(UriPartial.Authority);
        string[] arguments = [$"{_port}=*", "--server", server, "--probe-addr", _probes, "--ports-file", _folder.File("ports")];
        var sidecar = _owned.Add(PicoProgram.Start("forward", new Surroundings { Environment = environment, OpenFiles = openFiles }, arguments));
        await sidecar.WaitForLogAsync("Forwarding ");
        return sidecar;
    }

    private async Task<RawConnection> ConnectAsync(IPAddress address)
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        await socket.ConnectAsync(address, _port, TestContext.Current.CancellationToken);
        return _owned.Add(new RawConnection(socket));
    }

    private async Task<string> AskAsync(HttpMethod method, string target)
    {
        using var request = new HttpRequestMessage(method, $"http://{_probes}/ports/{Key}/{target}");
        using var response = await _http.SendAsync(request, TestContext.Current.CancellationToken);
        return $"{(int)response.StatusCode} {(await response.Content.ReadAsStringAsync(TestContext.Current.CancellationToken)).TrimEnd()}";
    }

    private async Task<IPAddress> PostAsync(string target)
    {
        var answer = await AskAsync(HttpMethod.Post, target);
        Assert.StartsWith("200 ", answer, StringComparison.Ordinal);
        return IPAddress.Parse(answer[4..]);
    }
}
