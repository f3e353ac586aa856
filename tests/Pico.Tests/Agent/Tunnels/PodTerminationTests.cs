using System.Net;
using System.Net.Sockets;
using Pico.Agent;
using Pico.Agent.Tunnels;
using Pico.Tests.Fixtures.Agent;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;

namespace Pico.Tests.Agent.Tunnels;

/// <summary>A sidecar keeps its streams after its hook has returned, but no longer than the application or the pod needs.</summary>
public sealed class PodTerminationTests : IAsyncDisposable
{
    private static readonly TimeSpan Hold = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(6);
    private static readonly TimeSpan Poll = TimeSpan.FromMilliseconds(100);

    private readonly TestClock _clock = new();
    private readonly TestNode _node = new();
    private readonly TestService _service = new();
    private RunningAgent? _agent;

    public async ValueTask DisposeAsync()
    {
        if (_agent is not null)
            await _clock.RunUntilAsync(_agent.DisposeAsync().AsTask());
        await _node.DisposeAsync();
        _service.Dispose();
    }

    [Fact(Timeout = 60_000)]
    public async Task Stream_OutlivesTheHook_UntilThePodsTimeIsUp()
    {
        var (stream, socket) = await RunHookAsync(TestContext.Current.CancellationToken);
        using var application = socket;

        _clock.Pass(Limit - Hold - TimeSpan.FromMilliseconds(1));
        await application.SendAsync(new byte[1]);
        Assert.Equal(1, (await stream.Input.ReadAsync(TestContext.Current.CancellationToken)).Buffer.Length);
        _clock.Advance(TimeSpan.FromMilliseconds(1));

        Assert.Contains("1 of its streams did not finish", (await stream.Tunnel.Completion).Message, StringComparison.Ordinal);
    }

    [Fact(Timeout = 60_000)]
    public async Task Client_ThatNeverCloses_GetsTheLastBytes_AndDoesNotHoldThePod()
    {
        var (stream, application) = await RunHookAsync(TestContext.Current.CancellationToken);

        await application.SendAsync("bye"u8.ToArray());
        var stopped = ExitAsync(application);
        using var reader = new StreamReader(stream.AsStream());
        Assert.Equal("bye", await reader.ReadToEndAsync(TestContext.Current.CancellationToken));

        Assert.InRange(await PollUntilCutAsync(stopped), TimeSpan.Zero, 22 * Poll);
        await stopped;
    }

    [Fact(Timeout = 60_000)]
    public async Task Client_ThatStopsReading_KeepsItsStreamWhileTheApplicationRuns_ButDoesNotHoldThePod()
    {
        var (stream, application) = await RunHookAsync(TestContext.Current.CancellationToken);
        await FillAsync(application);
        application.Shutdown(SocketShutdown.Send);
        for (var i = 0; i < 35; i++)
            Assert.True(await PollAsync(_agent!.Run));

        var stopped = ExitAsync(application);

        Assert.InRange(await PollUntilCutAsync(stopped), TimeSpan.Zero, 3 * Poll);
        Assert.Contains("1 of its streams did not finish", (await stream.Tunnel.Completion).Message, StringComparison.Ordinal);
    }

    [Fact(Timeout = 60_000)]
    public async Task Client_ThatIsBehindWhenTheApplicationExits_GetsTheRest()
    {
        var (stream, application) = await RunHookAsync(TestContext.Current.CancellationToken);
        Assert.True(await PollAsync(_agent!.Run));
        var sent = await FillAsync(application);
        var stopped = ExitAsync(application);
        for (var i = 0; i < 8; i++)
            Assert.True(await PollAsync(stopped));

        using var received = new MemoryStream();
        await stream.AsStream().CopyToAsync(received, TestContext.Current.CancellationToken);

        Assert.Equal(sent, received.Length);
    }

    [Fact(Timeout = 60_000)]
    public async Task SlowClient_GetsTheRest_LongAfterTheApplicationHasExited()
    {
        var cancellationToken = TestContext.Current.CancellationToken;
        var (stream, application) = await RunHookAsync(cancellationToken);
        var sent = await FillAsync(application);
        var stopped = ExitAsync(application);
        var client = stream.AsStream();
        var piece = new byte[TunnelOptions.Default.InitialWindow + (2 * TunnelStream.FullPiece)];

        for (var i = 0; i < 30; i++)
        {
            Assert.True(await PollAsync(stopped));
            if (i == 15)
                sent -= await client.ReadAtLeastAsync(piece, piece.Length, throwOnEndOfStream: false, cancellationToken);
        }

        using var rest = new MemoryStream();
        await client.CopyToAsync(rest, cancellationToken);
        Assert.Equal(sent, rest.Length);
    }

    [Fact(Timeout = 60_000)]
    public async Task Client_ThatStallsAsTheApplicationExits_HoldsThePodForTwoSeconds()
    {
        var (_, application) = await RunHookAsync(TestContext.Current.CancellationToken);
        await FillAsync(application);

        Assert.InRange(await PollUntilCutAsync(ExitAsync(application)), 19 * Poll, 22 * Poll);
    }

    [Fact(Timeout = 60_000)]
    public async Task Client_ThatKeepsSending_DoesNotHoldThePod()
    {
        var (stream, application) = await RunHookAsync(TestContext.Current.CancellationToken);

        var waited = await PollUntilCutAsync(ExitAsync(application), () => stream.WriteAsync(new byte[100]).AsTask());

        Assert.InRange(waited, TimeSpan.Zero, 12 * Poll);
    }

    [Fact(Timeout = 60_000)]
    public async Task BusyStream_OfAServiceThatStillRuns_GetsOneSecond()
    {
        var (stream, socket) = await RunHookAsync(TestContext.Current.CancellationToken);
        using var service = socket;
        var client = stream.AsStream();

        var waited = await PollUntilCutAsync(_agent!.StopAsync(), async () =>
        {
            await service.SendAsync(new byte[1]);
            await client.ReadExactlyAsync(new byte[1]);
        });

        Assert.InRange(waited, 10 * Poll, 12 * Poll);
    }

    // Closes the application's sockets, and sends the agent its SIGTERM. Completes when the agent has stopped.
    private Task ExitAsync(Socket application)
    {
        application.Shutdown(SocketShutdown.Send); // another test's child process may briefly share the descriptor
        application.Close();
        _service.Dispose();
        return _agent!.StopAsync();
    }

    // Sends until the stream's window and the sockets' buffers are full, so that a FIN would wait behind the data. Gives the number of bytes.
    private async Task<long> FillAsync(Socket application)
    {
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        var (block, sent) = (new byte[1 << 16], 0L);
        application.Blocking = false;
        await Eventually.TrueAsync("the stream waits for its window", TimeSpan.FromSeconds(30), async token =>
        {
            var metrics = await http.GetStringAsync($"http://{_agent!.Agent.LocalAddress}/metrics", token);
            while (application.Send(block, SocketFlags.None, out _) is > 0 and var count)
                sent += count;
            return metrics.Split('\n').Any(line => line.Split(' ') is ["pico_agent_window_waits_total", not "0"]);
        });
        return sent;
    }

    private async Task<TimeSpan> PollUntilCutAsync(Task stopped, Func<Task>? traffic = null)
    {
        var waited = TimeSpan.Zero;
        while (await PollAsync(stopped))
        {
            waited += Poll;
            if (traffic is not null)
                await Record.ExceptionAsync(traffic); // it fails once the stream is cut
        }

        return waited;
    }

    // Lets the agent poll once. False if it has stopped instead.
    private async Task<bool> PollAsync(Task stopped)
    {
        await Eventually.TrueAsync(() => stopped.IsCompleted || _clock.TimeLeftOf(typeof(PodTermination)).Any(left => left <= Poll));
        if (stopped.IsCompleted)
            return false;
        _clock.Advance(Poll);
        return true;
    }

    // Opens a stream that keeps the hook waiting for all of its time.
    private async Task<(TunnelStream Stream, Socket Application)> RunHookAsync(CancellationToken cancellationToken)
    {
        var endpoint = _service.Spec() with { Protocol = EndpointProtocol.Http };
        var options = new AgentOptions
        {
            Servers = [_node.Url],
            Connections = 1,
            Endpoints = [endpoint],
            BindAddress = "127.0.0.1:0",
            GracePeriod = Hold,
            Sidecar = new(Limit),
        };
        _agent = new(options, time: _clock);
        var (tunnel, handler) = await _node.NextTunnelAsync(cancellationToken);
        var registration = await handler.Registered.Reader.ReadAsync(cancellationToken);
        var open = new StreamOpen { RegistrationId = registration.Id, Protocol = registration.Protocol, ClientAddress = new(IPAddress.Loopback, 4000) };
        var stream = await tunnel.OpenAsync(open, cancellationToken);
        await stream.WriteAsync(new byte[1], cancellationToken);
        var application = await AcceptStreamAsync(cancellationToken);

        var hook = _agent.Agent.DrainAsync(cancellationToken);
        await handler.Deregistered.Reader.ReadAsync(cancellationToken);
        Assert.Equal(Limit, await _clock.WhenTimerAsync(typeof(PodTermination), count: 2));
        Assert.False(hook.IsCompleted);
        _clock.Advance(Hold);
        await hook;
        return (stream, application);
    }

    // The agent may also test the service with a connection that sends nothing.
    private async Task<Socket> AcceptStreamAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            var socket = await _service.Connections.Reader.ReadAsync(cancellationToken);
            if (await socket.ReceiveAsync(new byte[1], cancellationToken) == 1)
                return socket;
            socket.Dispose();
        }
    }
}
