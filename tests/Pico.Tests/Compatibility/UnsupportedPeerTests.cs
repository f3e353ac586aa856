using System.Net;
using System.Net.WebSockets;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Pico.Core.Net;
using Pico.Server.Cluster.Links;
using Pico.Server.Tunnels;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Server;
using Pico.Tests.Fixtures.Tunnel;
using Pico.Tunnel;
using Pico.Tunnel.Connections;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Transports;

namespace Pico.Tests.Compatibility;

/// <summary>A peer before 0.15.0 is refused, and both sides learn why. The HELLOs are what the programs of 0.14.0 have sent.</summary>
public sealed class UnsupportedPeerTests
{
    private const string OfAgent =
        "0100005c000000005049434f010101002037323566626164653834613934346136613665376633636135353836376539630200076761746577617903000b7069636f2f302e31"
        + "342e300c0001010d0001010f00040000138810000101110001011a000101";

    private const string AnswerToAgent =
        "01000080000000005049434f01010100067069636f2d300200067069636f2d3003000b7069636f2f302e31342e3008000101090001010b0001010c0001010f00040000138810"
        + "000101120001011a0001011b0001010e003001000800000000000000010200102c35d4133a8232ad8766e39a5f5a2bab0300040001d4c00500080000000000000000";

    private const string OfForwarder =
        "01000044000000005049434f01010100206266373662643535396431663435363362643639356438306263313332303663020002766d03000b7069636f2f302e31342e300c00"
        + "010110000101";

    private const string AnswerToForwarder =
        "01000042000000005049434f01010100067069636f2d300200067069636f2d3003000b7069636f2f302e31342e3008000101090001010b0001010c0001011000010115000101"
        + "1a000101";

    private static readonly string Refusal =
        $"pico/0.14.0 is too old for Pico {UserAgent.Value.Split('/', '-')[1]}: upgrade it to 0.15.0 or later";

    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);

    private readonly RecordingLogger _log = new();

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact(Timeout = 180_000)]
    public async Task Agent_IsToldWhy_AndTheServerLogsAndCountsIt()
    {
        await using var server = await TestServer.StartAsync(loggers: _log);

        Assert.Equal((TunnelError.VersionMismatch, Refusal), await GreetAsync(server.Server.UpstreamAddress, "tunnel", Convert.FromHexString(OfAgent)));
        await AssertWarnedAsync("An agent at 127.0.0.1");
        Assert.Equal([(TunnelError.VersionMismatch, 1L)], server.Get<TunnelAdmission>().Refusals);
    }

    [Fact(Timeout = 180_000)]
    public async Task Forwarder_IsToldWhy_AndTheServerLogsIt()
    {
        await using var server = await TestServer.StartAsync(loggers: _log);

        Assert.Equal((TunnelError.VersionMismatch, Refusal), await GreetAsync(server.Server.ProxyAddress, "forward", Convert.FromHexString(OfForwarder)));
        await AssertWarnedAsync("Refused a forwarder at 127.0.0.1");
    }

    [Fact(Timeout = 180_000)]
    public async Task PeerLink_IsToldWhy_AndTheServerLogsIt()
    {
        await using LinkedNode old = new("pico-0"), node = new("pico-1", loggers: _log);
        node.MeetEachOther(old);
        var tcp = await LinkConnection.ConnectAsync(node.Address, Stop);
        await using var link = await LinkConnection.SecureAsync(tcp, old.Get<LinkIdentity>().ForDialing(node.Fingerprint), Stop);

        await link.WriteAsync(Convert.FromHexString(AnswerToForwarder), Stop);

        var answer = new byte[1024];
        Assert.Equal((TunnelError.VersionMismatch, Refusal), ReadGoAway(answer.AsSpan(0, await link.ReadAsync(answer, Stop))));
        await link.DisposeAsync();
        await AssertWarnedAsync("Refused a peer link from the server at 127.0.0.1");
    }

    [Theory(Timeout = 180_000)]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Server_IsToldWhy_InAFormThatItsTunnelReads(bool isAgent)
    {
        var (near, far) = MemoryTransport.CreateStreams();
        await far.WriteAsync(Convert.FromHexString(isAgent ? AnswerToAgent : AnswerToForwarder), Stop);
        var connecting = TunnelConnection.ConnectAsync(
            new StreamTransport(near, "server"), new TunnelHello { Id = "client", CanResume = isAgent }, new TestHandler(), TunnelOptions.Default,
            PacedClock.Shared, NullLogger.Instance, Stop);
        using var sent = new MemoryStream();
        await using (far)
            await far.CopyToAsync(sent, Stop);

        var refused = await Assert.ThrowsAsync<TunnelException>(() => connecting);

        Assert.Equal((TunnelError.VersionMismatch, Refusal), (refused.Error, refused.Message));
        var afterHello = sent.ToArray()[(FrameHeader.Size + FrameHeader.Read(sent.ToArray()).Length)..];
        var goAway = isAgent ? afterHello[Pico.Tunnel.Resuming.RecordHeader.Size..] : afterHello;
        Assert.Equal((TunnelError.VersionMismatch, Refusal), ReadGoAway(goAway));
        Assert.Equal(isAgent ? Frames.Record(goAway, position: 0)[TunnelTransport.Headroom..] : goAway, afterHello);
    }

    [Fact(Timeout = 180_000)]
    public async Task Peer_ThatHangsUpDuringItsRefusal_IsStillReportedForItsVersion()
    {
        var (near, far) = MemoryTransport.CreateStreams(capacity: 8); // the refusal does not fit, so it is still being sent
        using var requestAborted = new CancellationTokenSource();
        var receiving = new Handshake(new StreamTransport(near, "client"), TunnelOptions.Default, PacedClock.Shared).ReceiveAsync(requestAborted.Token);
        await using (far)
        {
            await far.WriteAsync(Convert.FromHexString(OfForwarder), Stop);
            await far.ReadExactlyAsync(new byte[1], Stop);
            await requestAborted.CancelAsync();
        }

        var refused = await Assert.ThrowsAsync<TunnelException>(() => receiving);

        Assert.Equal((TunnelError.VersionMismatch, Refusal), (refused.Error, refused.Message));
    }

    [Theory]
    [InlineData("", "^the peer is too old for Pico ")]
    [InlineData("1c000100", "^the peer is too old for Pico ")]
    [InlineData("1c000101", "^$")]
    public void Hello_NeedsOnlyItsIdAndField28(string field, string objection)
    {
        HelloCodec.ReadHello([.. "PICO"u8, 1, 1, 1, 0, 1, (byte)'a', .. Convert.FromHexString(field)], out var found);

        Assert.Matches(objection, found ?? "");
    }

    [Fact(Timeout = 180_000)]
    public async Task TcpRegistration_WithoutItsReach_IsRefused()
    {
        await using var server = await TestServer.StartAsync();
        await using var agent = await TestAgent.ConnectAsync(server);

        var refusal = await agent.Tunnel.RegisterAsync(new Registration { Id = 100, EndpointId = "db", Protocol = EndpointProtocol.Tcp }, Stop);

        Assert.Contains("(field 6)", refusal, StringComparison.Ordinal);
        Assert.Null(await agent.RegisterAsync("db"));
    }

    private static async Task<(TunnelError, string)> GreetAsync(IPEndPoint port, string path, byte[] hello)
    {
        using var socket = new ClientWebSocket();
        socket.Options.AddSubProtocol("pico.v1");
        await socket.ConnectAsync(new Uri($"ws://{port}/pico/v1/{path}"), Stop);
        await socket.SendAsync(hello, WebSocketMessageType.Binary, endOfMessage: true, Stop);
        var answer = new byte[1024];
        var received = await socket.ReceiveAsync(answer, Stop);
        return ReadGoAway(answer.AsSpan(0, received.Count));
    }

    private static (TunnelError, string) ReadGoAway(ReadOnlySpan<byte> frame)
    {
        Assert.Equal(FrameType.GoAway, FrameHeader.Read(frame).Type);
        return MessageCodec.ReadGoAway(frame[FrameHeader.Size..]);
    }

    private async Task AssertWarnedAsync(string start)
    {
        await _log.WaitForAsync(Refusal, Patience);
        var (level, message) = Assert.Single(_log.Messages, line => line.Level > LogLevel.Debug && line.Message.StartsWith(start, StringComparison.Ordinal));
        Assert.Equal(LogLevel.Warning, level);
        Assert.Contains(Refusal, message, StringComparison.Ordinal);
    }
}
