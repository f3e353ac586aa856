using System.Net.Sockets;
using Pico.Tests.Fixtures.Agent;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;
using static Pico.Tests.Fixtures.Agent.LoggedAgent;

namespace Pico.Tests.Agent.AuditLog;

/// <summary>What the agent does and logs when its caller has left.</summary>
public sealed class LeftCallerTests
{
    [Fact]
    public async Task Open_WhoseResetComesWithIt_DoesNotReachTheService()
    {
        const int Count = 100;
        using var service = new TestService();
        await using var agent = await StartAsync($"db/tcp://127.0.0.1:{service.Port}");
        await using var first = await agent.OpenAsync();
        using var served = await service.Connections.Reader.ReadAsync(Soon);
        var (tunnel, open) = (first.Tunnel, new StreamOpen { RegistrationId = 1, Protocol = EndpointProtocol.Tcp });

        // While the gate is held nothing is sent, as on a line that stalls.
        lock (tunnel.Sender.Gate)
            Enumerable.Range(0, Count).Select(_ => tunnel.Streams.BeginOpen(open)).ToList().ForEach(stream => stream.Abort(StreamError.Cancelled));

        Assert.All(await agent.LinesAsync(Count), line => Assert.Equal("the caller had left, so the agent did not connect", line["reason"]));
        Assert.Equal(0, service.Connections.Reader.Count);
    }

    [Theory]
    [InlineData(true, "closed")]
    [InlineData(false, "reset")]
    public async Task Service_ThatResets_IsLoggedAsClosed_OnlyAfterItsCallersFarewell(bool hasCallerEnded, string result)
    {
        using var service = new TestService();
        await using var agent = await StartAsync($"db/tcp://127.0.0.1:{service.Port}");
        await using var stream = await agent.OpenAsync();
        await using var served = new NetworkStream(await service.Connections.Reader.ReadAsync(Soon));
        await served.WriteAsync("ready"u8.ToArray(), Soon);
        await stream.AsStream().ReadExactlyAsync(new byte[5], Soon);
        await stream.WriteAsync("bye"u8.ToArray(), Soon);
        if (hasCallerEnded)
            stream.CompleteOutput();
        await served.ReadAtLeastAsync(new byte[9], hasCallerEnded ? 9 : 3, throwOnEndOfStream: false, Soon);

        served.Socket.Close(timeout: 0);

        await Assert.ThrowsAsync<StreamException>(async () => await stream.Input.ReadAsync(Soon));
        Assert.Equal(result, (await agent.LinesAsync(1))[0]["result"]);
    }
}
