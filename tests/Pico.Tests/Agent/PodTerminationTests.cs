using System.Net;
using System.Net.Sockets;
using Pico.Agent.Tunnels;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;

namespace Pico.Tests.Agent;

/// <summary>A sidecar keeps its streams after its hook has returned, but no longer than the application or the pod needs.</summary>
public sealed class PodTerminationTests : IAsyncDisposable
{
    private static readonly TimeSpan Hold = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(6);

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

    [Theory(Timeout = 60_000)]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Stream_OutlivesTheHook_UntilThePodsTimeIsUp(bool isNative)
    {
        var (stream, socket) = await RunHookAsync(isNative, TestContext.Current.CancellationToken);
        using var application = socket;

        _clock.Pass(Limit - Hold - TimeSpan.FromMilliseconds(1));
        await application.SendAsync(new byte[1]);
        Assert.Equal(1, (await stream.Input.ReadAsync(TestContext.Current.CancellationToken)).Buffer.Length);
        _clock.Advance(TimeSpan.FromMilliseconds(1));

        Assert.Contains("1 of its streams did not finish", (await stream.Tunnel.Completion).Message, StringComparison.Ordinal);
    }

    [Theory(Timeout = 60_000)]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Client_ThatNeverCloses_GetsTheLastBytes_AndDoesNotHoldThePod(bool isNative)
    {
        var (stream, application) = await RunHookAsync(isNative, TestContext.Current.CancellationToken);

        await application.SendAsync("bye"u8.ToArray());
        application.Close();
        var stopped = _agent!.StopAsync();
        using var reader = new StreamReader(stream.AsStream());
        Assert.Equal("bye", await reader.ReadToEndAsync(TestContext.Current.CancellationToken));
        await Eventually.TrueAsync(() => stopped.IsCompleted || _clock.TimeLeftOf(typeof(PodTermination)).Contains(TimeSpan.FromSeconds(1)));
        _clock.Advance(TimeSpan.FromSeconds(1));

        await stopped;
    }

    // Opens a stream that keeps the hook waiting for all of its time. As in a pod, a plain container then gets SIGTERM.
    private async Task<(TunnelStream Stream, Socket Application)> RunHookAsync(bool isNative, CancellationToken cancellationToken)
    {
        var endpoint = _service.Spec() with { Protocol = EndpointProtocol.Http };
        _agent = new(
            new() { Servers = [_node.Url], Connections = 1, Endpoints = [endpoint], GracePeriod = Hold, Sidecar = new(Limit, isNative) }, time: _clock);
        var (tunnel, handler) = await _node.NextTunnelAsync(cancellationToken);
        var registration = await handler.Registered.Reader.ReadAsync(cancellationToken);
        var open = new StreamOpen { RegistrationId = registration.Id, Protocol = registration.Protocol, ClientAddress = new(IPAddress.Loopback, 4000) };
        var stream = await tunnel.OpenAsync(open, cancellationToken);
        await stream.WriteAsync(new byte[1], cancellationToken);
        var application = await AcceptStreamAsync(cancellationToken);

        var hook = _agent.Agent.DrainAsync(cancellationToken);
        await handler.Deregistered.Reader.ReadAsync(cancellationToken);
        Assert.Equal(Limit, await _clock.WhenTimerAsync(typeof(PodTermination)));
        Assert.False(hook.IsCompleted);
        _clock.Advance(Hold);
        await hook;
        if (!isNative)
            _ = _agent.StopAsync();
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
