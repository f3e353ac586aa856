using System.IO.Pipelines;
using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Pico.AspNetCore;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.AspNetCore;

/// <summary>To the application, a stream behaves as a socket does.</summary>
public sealed class ConnectionTests(SharedServer shared)
{
    private const int Large = 3 * 1024 * 1024;

    [Theory]
    [InlineData(PicoProtocol.Http, "")]
    [InlineData(PicoProtocol.Http, "Content-Length: 1000\r\n")]
    [InlineData(PicoProtocol.H2C, "")]
    public async Task Request_WhoseClientLeaves_ReachesRequestAborted(PicoProtocol protocol, string fields)
    {
        var server = await shared.StartedAsync();
        Signal entered = new(), aborted = new();
        await using var app = await TunneledApp.ConnectAsync(
            server, web => web.Run(context => WaitForAbortAsync(context, entered, aborted)), o => o.Protocol = protocol);
        await using var client = await RawConnection.ConnectAsync(server.Proxy);
        await client.SendAsync($"POST / HTTP/1.1\r\nHost: localhost\r\nx-pico-endpoint: {app.Id}\r\n{fields}\r\n");
        await entered.WaitAsync();

        client.Reset();

        await aborted.WaitAsync();
        Assert.Empty(app.Errors);
    }

    [Fact]
    public async Task Request_WithMoreUnreadBodyThanThePipeHolds_ReachesRequestAborted_WhenTheTunnelCloses()
    {
        var server = await shared.StartedAsync();
        Signal entered = new(), aborted = new();
        await using var app = await TunneledApp.ConnectAsync(server, web => web.Run(async context =>
        {
            // The rest of the body fills the pipe again.
            await context.Request.Body.ReadExactlyAsync(new byte[Large / 2]);
            await WaitForAbortAsync(context, entered, aborted);
        }));
        using var tunnel = app.Through(server);
        Task answer = tunnel.PostAsync("/", new ByteArrayContent(new byte[Large]));
        await entered.WaitAsync();

        await app.Pico.StopAsync(new CancellationToken(canceled: true));

        await aborted.WaitAsync();
        await answer.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
    }

    [Fact]
    public async Task UpgradedConnection_ThatTheClientCloses_ReachesRequestAborted_ThoughNobodyReads()
    {
        var server = await shared.StartedAsync();
        Signal entered = new(), aborted = new();
        await using var app = await TunneledApp.ConnectAsync(server, web => web.Run(async context =>
        {
            context.Response.Headers.Upgrade = "chat";
            await context.Features.GetRequiredFeature<IHttpUpgradeFeature>().UpgradeAsync();
            await WaitForAbortAsync(context, entered, aborted);
        }));
        await using var client = await RawConnection.ConnectAsync(server.Proxy);
        await client.SendAsync($"GET / HTTP/1.1\r\nHost: localhost\r\nx-pico-endpoint: {app.Id}\r\nConnection: Upgrade\r\nUpgrade: chat\r\n\r\n");
        Assert.StartsWith("HTTP/1.1 101", await client.ReadHeadAsync(), StringComparison.Ordinal);
        await entered.WaitAsync();

        client.EndSending();

        await aborted.WaitAsync();
        Assert.Equal("", await client.ReadToEndAsync());
    }

    [Theory]
    [InlineData("at once")]
    [InlineData("after reading")]
    [InlineData("after writing")]
    public async Task Handler_ThatBlocksItsThread_HoldsUpNoOtherRequest(string when)
    {
        var server = await shared.StartedAsync();
        Signal reading = new(), blocked = new();
        using var released = new ManualResetEventSlim();
        await using var app = await TunneledApp.ConnectAsync(server, web =>
        {
            web.MapGet("/quick", () => "quick");
            web.MapPost("/blocks", async context =>
            {
                var read = when == "after reading" ? context.Request.Body.ReadExactlyAsync(new byte[1]) : default;
                reading.Set();
                await read;
                if (when == "after writing")
                    await context.Response.Body.FlushAsync();
                blocked.Set();
                released.Wait(2 * TunneledApp.Patience);
            });
        });
        using var tunnel = app.Through(server);
        await tunnel.GetStringAsync("/quick"); // the next request wakes a connection that waits
        await using var client = await RawConnection.ConnectAsync(server.Proxy);
        await client.SendAsync($"POST /blocks HTTP/1.1\r\nHost: localhost\r\nx-pico-endpoint: {app.Id}\r\nContent-Length: 1\r\n\r\n");
        await reading.WaitAsync();
        await client.SendAsync("!");
        await blocked.WaitAsync();

        Assert.Equal("quick", await tunnel.GetStringAsync("/quick"));

        released.Set();
        Assert.StartsWith("HTTP/1.1 200", await client.ReadHeadAsync(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(PicoProtocol.Http)]
    [InlineData(PicoProtocol.H2C)]
    public async Task Body_LargerThanEveryWindow_ComesBackWhole(PicoProtocol protocol)
    {
        var server = await shared.StartedAsync();
        await using var app = await TunneledApp.ConnectAsync(
            server,
            web => web.Run(async context => await Pattern.WriteAsync(context.Response.Body, await Pattern.ReadAsync(context.Request.Body))),
            o => o.Protocol = protocol);
        using var tunnel = app.Through(server);
        using var body = new MemoryStream();
        await Pattern.WriteAsync(body, Large);

        using var response = await tunnel.PostAsync("/", new ByteArrayContent(body.ToArray()));

        Assert.Equal(Large, await Pattern.ReadAsync(await response.Content.ReadAsStreamAsync()));
    }

    [Fact]
    public async Task Body_ThatIsConsumedOnlyAtItsEnd_ArrivesWhole()
    {
        var server = await shared.StartedAsync();
        await using var app = await TunneledApp.ConnectAsync(server, web => web.Run(async context =>
        {
            ReadResult read;
            while (!(read = await context.Request.BodyReader.ReadAsync()).IsCompleted)
                context.Request.BodyReader.AdvanceTo(read.Buffer.Start, read.Buffer.End);
            var length = read.Buffer.Length;
            context.Request.BodyReader.AdvanceTo(read.Buffer.End);
            await context.Response.WriteAsync($"{length}");
        }));
        using var tunnel = app.Through(server);

        using var response = await tunnel.PostAsync("/", new ByteArrayContent(new byte[Large]));

        Assert.Equal($"{Large}", await response.Content.ReadAsStringAsync());
    }

    [Fact]
    public async Task Response_WhileTheTunnelsConnectionBreaks_GoesOnAfterTheResume()
    {
        var server = await shared.StartedAsync();
        await using var relay = new TcpRelay(server.Upstream.Port);
        Signal broken = new();
        await using var app = new TunneledApp(new($"ws://127.0.0.1:{relay.Port}"));
        await app.StartAsync(web => web.Run(async context =>
        {
            await context.Response.WriteAsync("before ");
            await broken.WaitAsync();
            await context.Response.WriteAsync("after");
        }));
        await app.WaitForAsync(PicoStatus.Connected);
        using var tunnel = app.Through(server);
        using var response = await tunnel.GetAsync("/", HttpCompletionOption.ResponseHeadersRead);

        relay.Cut();
        broken.Set();

        Assert.Equal("before after", await response.Content.ReadAsStringAsync());
        await app.WaitForAsync(PicoStatus.Connected);
    }

    /// <summary>Kestrel checks its time-outs at each heartbeat of a connection, and a closed connection has none.</summary>
    [Fact]
    public async Task IdleStream_OutlivesTheApplicationsKeepAliveTimeout()
    {
        var server = await shared.StartedAsync();
        Signal outlived = new();
        var beats = 0;
        await using var app = new TunneledApp(server.Upstream);
        app.Builder.WebHost.ConfigureKestrel(kestrel => kestrel.Limits.KeepAliveTimeout = TimeSpan.FromMilliseconds(1));
        await app.StartAsync(web => web.MapGet("/", (HttpContext context) =>
            context.Features.GetRequiredFeature<IConnectionHeartbeatFeature>().OnHeartbeat(Count, context)));
        await app.WaitForAsync(PicoStatus.Connected);
        using var tunnel = app.Through(server);

        await tunnel.GetStringAsync("/");

        await outlived.WaitAsync();

        void Count(object state)
        {
            if (++beats == 4)
                outlived.Set();
        }
    }

    [Fact]
    public async Task Body_OverTheApplicationsLimit_Gets413()
    {
        var server = await shared.StartedAsync();
        await using var app = new TunneledApp(server.Upstream);
        app.Builder.WebHost.ConfigureKestrel(kestrel => kestrel.Limits.MaxRequestBodySize = 1000);
        await app.StartAsync(web => web.Run(context => context.Request.Body.CopyToAsync(Stream.Null)));
        await app.WaitForAsync(PicoStatus.Connected);
        await using var client = await RawConnection.ConnectAsync(server.Proxy);

        await client.SendAsync($"POST / HTTP/1.1\r\nHost: localhost\r\nx-pico-endpoint: {app.Id}\r\nContent-Length: {Large}\r\n\r\n{new string('x', 30_000)}");

        Assert.StartsWith("HTTP/1.1 413", await client.ReadHeadAsync(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Response_ThatTheHandlerBreaksOff_NeverLooksComplete(bool aborts)
    {
        var server = await shared.StartedAsync();
        Signal begun = new();
        await using var app = await TunneledApp.ConnectAsync(server, web => web.Run(async context =>
        {
            await context.Response.WriteAsync("half");
            await begun.WaitAsync();
            if (!aborts)
                throw new InvalidOperationException("the handler fails");
            context.Abort();
        }));
        using var tunnel = app.Through(server);
        using var response = await tunnel.GetAsync("/", HttpCompletionOption.ResponseHeadersRead);

        begun.Set();

        Assert.Equal(HttpStatusCode.OK, response.StatusCode);
        await Assert.ThrowsAsync<HttpRequestException>(() => response.Content.ReadAsStringAsync());
    }

    private static Task WaitForAbortAsync(HttpContext context, Signal entered, Signal aborted)
    {
        context.RequestAborted.Register(aborted.Set);
        entered.Set();
        return aborted.WaitAsync();
    }
}
