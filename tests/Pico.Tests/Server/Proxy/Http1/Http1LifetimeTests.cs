using System.Text;
using Pico.Server.Proxy;
using Pico.Server.Proxy.Http1;
using Pico.Tests.Fixtures.Proxy;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;

namespace Pico.Tests.Server.Proxy.Http1;

/// <summary>Time-outs, drain, hand-over and upgrades.</summary>
public sealed class Http1LifetimeTests
{
    private const string Ok = "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok";
    private const string Get = Http1RelayTests.Get;
    private const string Upgrade = "GET /chat HTTP/1.1\r\nHost: orders.test\r\nConnection: keep-alive, Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Key: x\r\n\r\n";
    private const string Switching = "HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nSec-WebSocket-Accept: y\r\nConnection: Upgrade\r\n\r\n";
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(20);

    // Deadlines are compared at each tick and never early: a tick more, and one for the rounding.
    private static readonly TimeSpan Slack = 2 * Heartbeat.Tick;

    private static readonly TimeSpan Linger = Http1Timeouts.LingerTicks * Heartbeat.Tick;

    [Fact]
    public async Task NoResponseHeadInTime_Is504AndTheStreamIsReset()
    {
        var time = new TestClock();
        var asked = Signal();
        var options = new ProxyOptions { ResponseHeadTimeout = TimeSpan.FromSeconds(10) };
        await using var harness = await Http1Harness.StartAsync(Silent(asked), options, time);
        var client = harness.Connect();
        await client.SendAsync(Get);
        await asked.Task.WaitAsync(Patience, PacedClock.Shared);

        time.Advance(options.ResponseHeadTimeout);
        Assert.False(await harness.HasResetServiceAsync());
        time.Advance(Slack);

        Assert.True(await harness.HasResetServiceAsync());
        Assert.Contains("x-pico-error: upstream_timeout", await client.ReadHeadAsync(), StringComparison.Ordinal);
        Assert.IsType<StreamException>(await harness.ServiceFault.Task.WaitAsync(Patience, PacedClock.Shared));
    }

    [Fact]
    public async Task ResponseThatStandsStill_EndsWithTheClientsConnection()
    {
        var time = new TestClock();
        var options = new ProxyOptions { IdleTimeout = TimeSpan.FromSeconds(10) };
        await using var harness = await Http1Harness.StartAsync(_ => "HTTP/1.1 200 OK\r\nContent-Length: 10\r\n\r\nhello", options, time);
        var client = harness.Connect();
        await client.SendAsync(Get);
        await client.ReadToAsync("hello");

        time.Advance(options.IdleTimeout + Slack);

        Assert.Equal("", await client.ReadToEndAsync());
    }

    [Fact]
    public async Task Client_ThatDoesNotReadItsResponse_IsLoggedAsGone()
    {
        var time = new TestClock();
        var options = new ProxyOptions { IdleTimeout = TimeSpan.FromMinutes(1) };
        using var observed = Observed.Create(time: time);
        var asked = Signal();
        await using (var harness = await Http1Harness.StartAsync(Answer, options, time, observed.Observer))
        {
            var client = harness.Connect();
            await client.SendAsync(Get);
            await asked.Task.WaitAsync(Patience, PacedClock.Shared);

            await client.WhenFullAsync();
            Assert.False(await harness.HasResetServiceAsync()); // the round trip waits for the tunnel's reader, which may still be inside the flush
            harness.AssertAndPassDeadline(options.IdleTimeout);
            time.Advance(Linger + Slack);

            await client.Served.WaitAsync(Patience, PacedClock.Shared);
        }

        Assert.Equal("client_gone", Assert.Single(observed.Entries()).GetProperty("error").GetString());

        string Answer(string head)
        {
            asked.SetResult();
            return $"HTTP/1.1 200 OK\r\nContent-Length: 500000\r\n\r\n{new string('x', 500_000)}";
        }
    }

    [Fact]
    public async Task RequestBodyThatStandsStill_Is408()
    {
        var time = new TestClock();
        var asked = Signal();
        var options = new ProxyOptions { IdleTimeout = TimeSpan.FromSeconds(10) };
        await using var harness = await Http1Harness.StartAsync(
            async stream =>
            {
                await stream.ReadToAsync("hello");
                asked.SetResult();
                await stream.ReadAsync(5);
            },
            options,
            time);
        var client = harness.Connect();
        await client.SendAsync("POST / HTTP/1.1\r\nHost: orders.test\r\nContent-Length: 10\r\n\r\nhello");
        await asked.Task.WaitAsync(Patience, PacedClock.Shared);

        time.Advance(options.IdleTimeout + Slack);

        Assert.StartsWith("HTTP/1.1 408 ", await client.ReadHeadAsync(), StringComparison.Ordinal);
        Assert.IsType<StreamException>(await harness.ServiceFault.Task.WaitAsync(Patience, PacedClock.Shared));
    }

    [Fact]
    public async Task EarlyAnswer_OfAServiceThatReadsNoMore_ReachesAClientThatSendsEverythingFirst()
    {
        const string Response = "HTTP/1.1 413 Content Too Large\r\nContent-Length: 0\r\n\r\n";
        var time = new TestClock();
        var (bodyFlows, end) = (Signal(), Signal());
        await using var harness = await Http1Harness.StartAsync(
            async stream =>
            {
                await stream.ReadHeadAsync();
                await stream.WriteAsync(Response);
                await stream.ReadAsync(1);
                bodyFlows.SetResult();
                await end.Task;
            },
            Http1Harness.WithoutExchangeTimeouts,
            time);
        var client = harness.Connect();
        await client.SendAsync("POST / HTTP/1.1\r\nHost: orders.test\r\nContent-Length: 40000000\r\n\r\n");

        // In one piece, so the node's write of it waits for the service for good.
        var sending = client.SendAsync(new string('x', 20_000_000));
        await bodyFlows.Task.WaitAsync(Patience, PacedClock.Shared);
        await harness.WhenUploadStallsAsync();
        await harness.WhenDeadlineIsSetAsync();
        harness.AssertAndPassDeadline(Linger);
        await sending.WaitAsync(Patience, PacedClock.Shared);
        for (var i = 0; i < 200; i++)
            await client.SendAsync(new string('x', 100_000)).WaitAsync(Patience, PacedClock.Shared);

        Assert.Equal(Response, await client.ReadHeadAsync());
        await client.SendAsync(Get);
        Assert.Equal(Response, await client.ReadHeadAsync());
        Assert.Equal(2, harness.Streams);
        end.SetResult();
    }

    [Fact]
    public async Task RequestHeadThatStandsStill_Is408()
    {
        var time = new TestClock();
        var options = new ProxyOptions { RequestHeadTimeout = TimeSpan.FromSeconds(10) };
        await using var harness = await Http1Harness.StartAsync(_ => Ok, options, time);
        var client = harness.Connect();
        var forFirstByte = harness.Deadline;
        time.Advance(Heartbeat.Tick); // so that the wait for the head's rest differs from that for its first byte
        await client.SendAsync("GET / HTTP/1.1\r\n");

        var end = client.ReadToEndAsync();
        await Eventually.TrueAsync(() => harness.Deadline != forFirstByte);
        harness.AssertAndPassDeadline(options.RequestHeadTimeout);

        Assert.StartsWith("HTTP/1.1 408 ", await end, StringComparison.Ordinal);
    }

    [Fact]
    public async Task KeptConnection_WithoutRequest_IsClosedWithoutAWord()
    {
        var time = new TestClock();
        var options = new ProxyOptions { KeepAliveTimeout = TimeSpan.FromSeconds(10), IdleTimeout = TimeSpan.Zero, ResponseHeadTimeout = TimeSpan.Zero };
        await using var harness = await Http1Harness.StartAsync(_ => Ok, options, time);
        var client = harness.Connect();
        await client.SendAsync(Get + Get);
        Assert.Equal(Ok + Ok, await client.ReadAsync(2 * Ok.Length));

        var end = client.ReadToEndAsync();
        await harness.WhenDeadlineIsSetAsync();
        harness.AssertAndPassDeadline(options.KeepAliveTimeout);

        Assert.Equal("", await end);
    }

    [Fact]
    public async Task Drain_IdleConnection_IsClosedInAMoment()
    {
        var time = new TestClock();
        await using var harness = await Http1Harness.StartAsync(_ => Ok, Http1Harness.WithoutExchangeTimeouts, time);
        var client = harness.Connect();
        await client.SendAsync(Get);
        await client.ReadAsync(Ok.Length);
        await harness.WhenDeadlineIsSetAsync();

        client.RequestClose();
        var end = client.ReadToEndAsync();
        Assert.False(end.IsCompleted);
        harness.AssertAndPassDeadline(Heartbeat.Tick);

        Assert.Equal("", await end);
    }

    [Fact]
    public async Task Drain_RequestOnItsWay_IsServedAndTheConnectionClosed()
    {
        var time = new TestClock();
        await using var harness = await Http1Harness.StartAsync(_ => Ok, time: time);
        var client = harness.Connect();
        await client.SendAsync(Get);
        await client.ReadAsync(Ok.Length);

        client.RequestClose();
        await client.SendAsync(Get);

        Assert.Equal("HTTP/1.1 200 OK\r\nContent-Length: 2\r\nConnection: close\r\n\r\nok", await client.ReadToEndAsync());
    }

    [Fact]
    public async Task Drain_KeptConnectionsWhileTheNodeIsStillChosen_StayOpenForOneMoreRequest()
    {
        var time = new TestClock();
        await using var harness = await Http1Harness.StartAsync(_ => Ok, time: time);
        var (kept, late) = (harness.Connect(), harness.Connect());
        await kept.SendAsync(Get);
        await kept.ReadAsync(Ok.Length);

        harness.Lifecycle.BeginDraining();
        for (var i = 0; i < 20; i++)
            time.Advance(Heartbeat.Tick);
        await kept.SendAsync(Get);
        await late.SendAsync(Get);

        Assert.Equal("HTTP/1.1 200 OK\r\nContent-Length: 2\r\nConnection: close\r\n\r\nok", await kept.ReadToEndAsync());
        Assert.Equal("HTTP/1.1 200 OK\r\nContent-Length: 2\r\nConnection: close\r\n\r\nok", await late.ReadToEndAsync());
    }

    [Fact]
    public async Task Drain_BusyConnection_FinishesItsRequestAndSaysClose()
    {
        var asked = Signal();
        var go = Signal();
        await using var harness = await Http1Harness.StartAsync(async stream =>
        {
            await stream.ReadHeadAsync();
            asked.SetResult();
            await go.Task;
            await stream.WriteAsync(Ok);
        });
        var client = harness.Connect();
        await client.SendAsync(Get);
        await asked.Task.WaitAsync(Patience, PacedClock.Shared);

        client.RequestClose();
        go.SetResult();

        Assert.Equal("HTTP/1.1 200 OK\r\nContent-Length: 2\r\nConnection: close\r\n\r\nok", await client.ReadToEndAsync());
    }

    [Fact]
    public async Task Drain_ConnectionInTheMiddleOfAResponse_IsClosedAfterIt()
    {
        var time = new TestClock();
        var go = Signal();
        await using var harness = await Http1Harness.StartAsync(
            async stream =>
            {
                await stream.ReadHeadAsync();
                await stream.WriteAsync("HTTP/1.1 200 OK\r\nContent-Length: 4\r\n\r\nha");
                await go.Task;
                await stream.WriteAsync("lf");
            },
            new ProxyOptions { IdleTimeout = TimeSpan.FromMinutes(1), KeepAliveTimeout = TimeSpan.FromMinutes(2) },
            time);
        var client = harness.Connect();
        await client.SendAsync(Get);
        await client.ReadToAsync("ha");
        var forResponse = harness.Deadline;

        client.RequestClose();
        go.SetResult();
        await client.ReadToAsync("lf");
        var end = client.ReadToEndAsync();
        await Eventually.TrueAsync(() => harness.Deadline < forResponse);
        harness.AssertAndPassDeadline(Heartbeat.Tick);

        Assert.Equal("", await end);
    }

    [Fact]
    public async Task Client_ThatDoesNotTakeTheEnd_IsCutOff()
    {
        var time = new TestClock();
        var options = new ProxyOptions { IdleTimeout = TimeSpan.FromSeconds(10) };
        await using var harness = await Http1Harness.StartAsync(_ => Ok, options, time);
        var client = harness.Connect();
        await client.SendAsync("GET / HTTP/1.1\r\nHost: orders.test\r\nConnection: close\r\n\r\n");
        Assert.True(await client.Served.WaitAsync(Patience, PacedClock.Shared));

        time.Advance(options.IdleTimeout);
        Assert.False(client.IsAborted);
        time.Advance(Slack);

        Assert.True(client.IsAborted);
    }

    [Fact]
    public async Task EmptyLineBeforeARequest_ComingInHalves_IsLetPass()
    {
        await using var harness = await Http1Harness.StartAsync(_ => Ok);
        var client = harness.Connect();

        await client.SendAsync("\r");
        await client.SendAsync("\n" + Get);

        Assert.Equal(Ok, await client.ReadAsync(Ok.Length));
    }

    [Theory]
    [InlineData("GET /pico/v1/forward HTTP/1.1\r\nHost: orders.test\r\n\r\n", EndpointProtocol.Http)]
    [InlineData("POST /x HTTP/1.1\r\nHost: orders.test\r\nContent-Length: 5\r\n\r\nhello", EndpointProtocol.H2C)]
    public async Task Request_ForTheGeneralPath_IsHandedOverWithNothingConsumed(string request, object protocol)
    {
        await using var harness = await Http1Harness.StartAsync(_ => Task.CompletedTask, protocol: (EndpointProtocol)protocol);
        var client = harness.Connect();

        foreach (var part in request.Chunk(7))
            await client.SendAsync(new string(part));

        Assert.False(await client.Served.WaitAsync(Patience, PacedClock.Shared));
        var seen = "";
        while (seen.Length < request.Length)
        {
            var read = await client.Transport.Input.ReadAsync(TestContext.Current.CancellationToken).AsTask().WaitAsync(Patience, PacedClock.Shared);
            seen = Fixtures.Proxy.Bytes.Text(read.Buffer);
            client.Transport.Input.AdvanceTo(read.Buffer.Start, read.Buffer.End);
        }

        Assert.Equal(request, seen);
    }

    [Fact]
    public async Task LaterRequest_ForTheGeneralPath_IsHandedOverToo()
    {
        await using var harness = await Http1Harness.StartAsync(_ => Ok);
        var client = harness.Connect();

        await client.SendAsync(Get + "GET /pico/v1/forward HTTP/1.1\r\nHost: orders.test\r\n\r\n");

        Assert.Equal(Ok, await client.ReadAsync(Ok.Length));
        Assert.False(await client.Served.WaitAsync(Patience, PacedClock.Shared));
    }

    [Fact]
    public async Task Upgrade_Accepted_PassesBytesBothWaysAndTheClientsHalfClose()
    {
        var seen = Signal<string>();
        await using var harness = await Http1Harness.StartAsync(async stream =>
        {
            seen.SetResult(await stream.ReadHeadAsync());
            await stream.WriteAsync(Switching + "first");
            Assert.Equal("early", await stream.ReadAsync(5));
            await stream.WriteAsync("second");
            Assert.Equal("late", await stream.ReadToEndAsync());
            await stream.WriteAsync("third");
            stream.End();
        });
        var client = harness.Connect();

        await client.SendAsync(Upgrade + "early");
        Assert.Equal(Switching, await client.ReadHeadAsync());
        Assert.Equal("firstsecond", await client.ReadAsync(11));
        await client.SendAsync("late");
        client.EndSending();

        Assert.Equal("third", await client.ReadToEndAsync());
        Assert.Equal(
            "GET /chat HTTP/1.1\r\nHost: orders.test\r\nUpgrade: websocket\r\nSec-WebSocket-Key: x\r\n" + Http1RelayTests.Trail("orders.test") + "Connection: Upgrade\r\n\r\n",
            await seen.Task.WaitAsync(Patience, PacedClock.Shared));
        Assert.True(await client.Served.WaitAsync(Patience, PacedClock.Shared));
        Assert.Equal(0, harness.Upstream.Outstanding);
    }

    [Fact]
    public async Task Upgrade_WhoseServiceSpeaksFirst_IsHeardBeforeTheClientSpeaks()
    {
        await using var harness = await Http1Harness.StartAsync(async stream =>
        {
            await stream.ReadHeadAsync();
            await stream.WriteAsync(Switching + "welcome");
            Assert.Equal("thanks", await stream.ReadAsync(6));
            stream.End();
        });
        var client = harness.Connect();

        await client.SendAsync(Upgrade);

        Assert.Equal(Switching, await client.ReadHeadAsync());
        Assert.Equal("welcome", await client.ReadAsync(7));
        await client.SendAsync("thanks");
        client.EndSending();
        Assert.True(await client.Served.WaitAsync(Patience, PacedClock.Shared));
    }

    [Theory]
    [InlineData("Upgrade: tcp\r\n")]
    [InlineData("Upgrade: tcp\r\nUpgrade: raw/2\r\n")]
    public async Task Upgrade_WithABody_SwitchesBehindTheBody(string upgrade)
    {
        await using var harness = await Http1Harness.StartAsync(async stream =>
        {
            Assert.Contains($"\r\n{upgrade}", await stream.ReadHeadAsync(), StringComparison.Ordinal);
            Assert.Equal("{}", await stream.ReadAsync(2));
            await stream.WriteAsync(Switching);
            Assert.Equal("{}raw", await stream.ReadToEndAsync());
            await stream.WriteAsync("done");
            stream.End();
        });
        var client = harness.Connect();

        await client.SendAsync($"POST /exec HTTP/1.1\r\nHost: orders.test\r\nConnection: Upgrade\r\n{upgrade}Content-Length: 4\r\n\r\n{{}}");
        // The service may switch before the body has ended: the rest of it comes first all the same.
        Assert.Equal(Switching, await client.ReadHeadAsync());
        await client.SendAsync("{}raw");
        client.EndSending();

        Assert.Equal("done", await client.ReadToEndAsync());
        Assert.False(harness.ServiceFault.Task.IsCompleted);
    }

    [Fact]
    public async Task Upgrade_Declined_IsAnOrdinaryAnswer()
    {
        await using var harness = await Http1Harness.StartAsync(_ => Ok);
        var client = harness.Connect();

        await client.SendAsync(Upgrade + Get);

        Assert.Equal(Ok + Ok, await client.ReadAsync(2 * Ok.Length));
    }

    [Fact]
    public async Task Upgraded_SilentForLongerThanHttpMayBe_LivesOn()
    {
        var time = new TestClock();
        var relays = Signal();
        await using var harness = await Http1Harness.StartAsync(
            async stream =>
            {
                await stream.ReadHeadAsync();
                await stream.WriteAsync(Switching);
                var first = await stream.ReadAsync(1);
                relays.SetResult();
                await stream.WriteAsync(first + await stream.ReadAsync(3));
            },
            new ProxyOptions { IdleTimeout = TimeSpan.FromSeconds(2), ResponseHeadTimeout = TimeSpan.FromSeconds(2) },
            time);
        var client = harness.Connect();
        await client.SendAsync(Upgrade);
        await client.ReadHeadAsync();
        await client.SendAsync("p");
        await relays.Task.WaitAsync(Patience, PacedClock.Shared); // the time-out of HTTP ends only after the 101 is sent

        time.Advance(TimeSpan.FromHours(1));
        await client.SendAsync("ing");

        Assert.Equal("ping", await client.ReadAsync(4));
    }

    [Fact]
    public async Task Upgraded_ServiceBreaks_BreaksTheClientsConnection()
    {
        await using var harness = await Http1Harness.StartAsync(async stream =>
        {
            await stream.ReadHeadAsync();
            await stream.WriteAsync(Switching);
            await stream.ReadToAsync("x");
            stream.Reset();
        });
        var client = harness.Connect();
        await client.SendAsync(Upgrade);
        await client.ReadHeadAsync();

        await client.SendAsync("x");

        await Assert.ThrowsAsync<IOException>(client.ReadToEndAsync);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Client_FoundToBeGone_IsForgotten(bool upgraded)
    {
        var ended = Signal<bool>();
        await using var harness = await Http1Harness.StartRawAsync(async stream =>
        {
            stream.OnBroken(static state => ((TaskCompletionSource<bool>)state!).TrySetResult(true), ended);
            await stream.Input.ReadAsync();
            await stream.WriteAsync(Encoding.ASCII.GetBytes(upgraded ? Switching : Ok));
        });
        var client = harness.Connect();
        await client.SendAsync(upgraded ? Upgrade : Get);
        await client.ReadHeadAsync();

        client.TimeOut();

        Assert.True(await client.Served.WaitAsync(Patience, PacedClock.Shared));
        Assert.Equal(0, harness.Upstream.Outstanding);
        Assert.Equal(0, harness.Metrics.InFlight);
        if (upgraded)
            await ended.Task.WaitAsync(Patience, PacedClock.Shared);
    }

    private static Func<ServiceStream, Task> Silent(TaskCompletionSource asked) => async stream =>
    {
        await stream.ReadHeadAsync();
        asked.SetResult();
        await stream.ReadToEndAsync();
    };

    private static TaskCompletionSource Signal() => new(TaskCreationOptions.RunContinuationsAsynchronously);

    private static TaskCompletionSource<T> Signal<T>() => new(TaskCreationOptions.RunContinuationsAsynchronously);
}
