using System.Buffers;
using System.Net.Security;
using System.Net.Sockets;
using Microsoft.Extensions.Logging.Abstractions;
using Pico.Agent.Net;
using Pico.Agent.Sockets;
using Pico.Server.Hosting;
using Pico.Server.Node;
using Pico.Server.Proxy.Connections;
using Pico.Server.Tcp;
using Pico.Server.Tls;
using Pico.Server.Tunnels.Http;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Tunnel;
using Pico.Tunnel.Tls;
using Pico.Tunnel.Transports;
using static Pico.Tests.Fixtures.Tunnel.SocketPair;

namespace Pico.Tests.ConnectionEnds;

/// <summary>A peer resets, with or without an orderly end before. The tests consume the socket's error, as a partial send does, so reads return EOF.</summary>
public sealed class HiddenResetTests
{
    public HiddenResetTests() => SkipOnOtherKernels();

    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public async Task Kernel_KnowsOfAFin_BeforeAndAfterTheLastRead(bool isAccepted, bool sendsFin)
    {
        using var dialed = await ConnectAsync();
        using var pair = isAccepted ? new SocketPair(dialed.Peer, dialed.Near) : dialed;
        await pair.Peer.SendAsync(new byte[1000], Stop);
        Assert.Null(TcpFin.HasArrived(pair.Near));

        await ResetAsync(pair, sendsFin);

        Assert.Equal(sendsFin, TcpFin.HasArrived(pair.Near));
        Assert.Equal(1000, await CountToEndAsync(pair.Near));
        Assert.Equal(sendsFin, TcpFin.HasArrived(pair.Near));
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public async Task Eof_AtAgentOrForwarder_IsOrderlyOnlyAfterAFin(bool hasHalfClosed, bool sendsFin)
    {
        using var pair = await ConnectAsync();
        using var connection = new SocketConnection(pair.Near);
        if (hasHalfClosed)
            await connection.CompleteSendAsync();

        await ResetAsync(pair, sendsFin);

        Assert.Equal(0, await connection.ReceiveAsync(new byte[1]));
        Assert.Equal(sendsFin, await connection.FindBreakAsync(PacedClock.Shared) is null);
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    public async Task Eof_OfAServiceWithTls_IsOrderlyOnlyAfterCloseNotifyOrAFin(bool sendsCloseNotify, bool sendsFin)
    {
        using var pair = await ConnectAsync();
        pair.Peer.NoDelay = true;
        using var certificate = TestCertificate.Create("localhost");
        var accepting = TestTls.AcceptAsync(pair.Peer, new SslServerAuthenticationOptions { ServerCertificateContext = TestTls.Context(certificate) });
        var stream = new EofTrackingStream(pair.Near);
        using var connection = new TlsConnection(stream, await TlsClient.AuthenticateAsync(stream, "localhost", new() { Insecure = true }, Stop));
        await using var service = await accepting;
        if (sendsCloseNotify)
            await service.HalfCloseAsync();

        await ResetAsync(pair, sendsFin);

        Assert.Equal(0, await connection.ReceiveAsync(Memory<byte>.Empty));
        Assert.Equal(0, await connection.TryReceiveAsync(new byte[1]));
        Assert.Equal(sendsCloseNotify || sendsFin, await connection.FindBreakAsync(PacedClock.Shared) is null);
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public async Task Eof_AtANode_IsOrderlyOnlyAfterAFin(bool isDirect, bool sendsFin)
    {
        using var pair = await ConnectAsync();
        using var transport = ListeningPorts.CreateTransport(NullLoggerFactory.Instance);
        await ResetAsync(pair, sendsFin);
        await using var connection = isDirect ? new DirectConnection(pair.Near) : transport.Create(pair.Near);
        var client = new SocketClient(connection, pair.Near, PacedClock.Shared);

        Assert.True((await client.ReadAsync(Stop)).IsCompleted);

        Assert.Equal(sendsFin, await client.FindBreakAsync() is null);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Eof_ThatIsReadAfterKestrelHasDisposedOfTheSocket_IsOrderlyOnlyAfterAFin(bool sendsFin)
    {
        using var pair = await ConnectAsync();
        using var transport = ListeningPorts.CreateTransport(NullLoggerFactory.Instance);
        await ResetAsync(pair, sendsFin);
        await using var connection = transport.Create(pair.Near);
        await Eventually.TrueAsync(() => connection.ConnectionClosed.IsCancellationRequested);
        var eof = new TransportEof(connection, pair.Near);

        connection.Transport.Output.Write("late"u8);
        await connection.Transport.Output.FlushAsync(Stop);
        await Eventually.TrueAsync(() => pair.Near.SafeHandle.IsClosed);

        Assert.Equal(sendsFin, eof.FindHiddenReset() is null);
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    public async Task Eof_OfAClientWithTls_IsOrderlyOnlyAfterCloseNotifyOrAFin(bool sendsCloseNotify, bool sendsFin)
    {
        using var pair = await ConnectAsync();
        pair.Peer.NoDelay = true;
        using var certificate = TestCertificate.Create("localhost");
        await using var connection = new DirectConnection(pair.Near); // it does not read ahead, so the test gets the error first
        var belowTls = new HandshakeReader(connection.Input);
        connection.Features.Set(belowTls);
        await using var tls = new SslStream(new PipeStream(new DuplexPipe(belowTls, connection.Output)));
        var accepting = tls.AuthenticateAsServerAsync(new() { ServerCertificateContext = TestTls.Context(certificate) }, Stop);
        await using var client = await TlsClient.AuthenticateAsync(new NetworkStream(pair.Peer), "localhost", new() { Insecure = true }, Stop);
        await accepting;
        var eof = new TransportEof(connection, pair.Near);
        if (sendsCloseNotify)
            await client.HalfCloseAsync();

        await ResetAsync(pair, sendsFin);

        Assert.Equal(0, await tls.ReadAsync(new byte[1], Stop));
        Assert.Equal(sendsCloseNotify || sendsFin, eof.FindHiddenReset() is null);
    }

    /// <summary>gVisor reports an older version too.</summary>
    internal static void SkipOnOtherKernels() =>
        Assert.SkipUnless(OperatingSystem.IsLinux() && Environment.OSVersion.Version >= new Version(5, 4), "This kernel does not report a FIN.");

    private static async Task ResetAsync(SocketPair pair, bool sendsFin)
    {
        _ = pair.Near.RemoteEndPoint; // .NET keeps it, as for an accepted socket; the kernel forgets it at the reset
        if (sendsFin)
            pair.Peer.Shutdown(SocketShutdown.Send);
        pair.Peer.Close(timeout: 0);
        await Eventually.TrueAsync(() => TcpState.IsOver(pair.Near));
        TcpState.TakeError(pair.Near);
    }
}
