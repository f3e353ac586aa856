using System.Globalization;
using System.Net.Sockets;
using Pico.Tunnel.Relaying;
using static Pico.Tests.Fixtures.Tunnel.SocketPair;

namespace Pico.Tests.Tunnel.Relaying;

/// <summary>To dispose of the bare socket closes it as the end of the process does.</summary>
public sealed class RelayedSocketTests
{
    [Fact(Timeout = 60_000)]
    public async Task Socket_ClosedBeforeItsLastByte_Resets()
    {
        using var pair = await ConnectAsync();
        new RelayedSocket(pair.Near).Begin();

        pair.Near.Dispose();

        await Assert.ThrowsAsync<SocketException>(() => CountToEndAsync(pair.Peer));
    }

    [Theory(Timeout = 60_000)]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Socket_ClosedAfterItsLastByte_DeliversAllToAPeerThatReadsLater(bool processEnds)
    {
        using var pair = await ConnectAsync();
        var relayed = new RelayedSocket(pair.Near);
        relayed.Begin();
        await pair.Near.SendAsync(new byte[40_000], Stop);
        relayed.CompleteOutput();

        if (processEnds)
            pair.Near.Dispose();
        else
            relayed.Close();

        Assert.Equal(40_000, await CountToEndAsync(pair.Peer));
    }

    [Fact(Timeout = 60_000)]
    public async Task Socket_WhoseTransportStillSends_IsNotFinished_UntilTheKernelHasAll()
    {
        const int Length = 2_000_000; // more than Pico lets the kernel take, and less than it would by itself
        using var pair = await ConnectAsync();
        var relayed = new RelayedSocket(pair.Near);
        relayed.Begin();
        var sending = pair.Near.SendAsync(new byte[Length], Stop);

        var finishing = relayed.FinishAfterSendsAsync();

        Assert.False(finishing.IsCompleted);
        var reading = CountToEndAsync(pair.Peer);
        await finishing;
        Assert.Equal(Length, await sending);
        relayed.Close();
        Assert.Equal(Length, await reading);
    }

    [Fact(Timeout = 60_000)]
    public async Task ReceiveBuffer_ForANearPeer_StaysBoundedAfterAFastTransfer()
    {
        using var pair = await ConnectAsync();
        new RelayedSocket(pair.Near).Begin();

        var reading = CountToEndAsync(pair.Near);
        await pair.Peer.SendAsync(new byte[32 << 20], Stop);
        pair.Peer.Shutdown(SocketShutdown.Send);
        await reading;

        Assert.InRange(KernelBuffer.SizeOf(pair.Near)!.Value, RelayedSocket.NearBuffer / 2, RelayedSocket.NearBuffer);
    }

    [Fact(Timeout = 60_000)]
    public async Task ReceiveBuffer_GrowsBeyondRmemMax()
    {
        var wanted = (2 * Sysctl("core/rmem_max")) + (1 << 20);
        var canUnlock = Environment.OSVersion.Version >= new Version(5, 15);
        Assert.SkipUnless(canUnlock && wanted <= Sysctl("ipv4/tcp_rmem"), "This kernel allows no such buffer.");
        using var pair = await ConnectAsync(SocketBudget.Prepare);

        Assert.InRange(KernelBuffer.Resize(pair.Near, (int)wanted), wanted - (1 << 19), 2 * wanted);

        await pair.Peer.SendAsync(new byte[1], Stop);
        Assert.Equal(1, await pair.Near.ReceiveAsync(new byte[9], Stop));
    }

    [Fact(Timeout = 60_000)]
    public async Task ReceiveBuffer_ThatHasOverflowed_GetsRoom_AndNoOtherDoes()
    {
        using var pair = await ConnectAsync();
        await pair.Peer.SendAsync(new byte[40_000], Stop);
        await Eventually.TrueAsync(() => pair.Near.Available == 40_000);
        var roomy = KernelBuffer.SizeOf(pair.Near);

        KernelBuffer.Relieve(pair.Near, 32 * 1024);
        Assert.Equal(roomy, KernelBuffer.SizeOf(pair.Near));

        KernelBuffer.Relieve(pair.Near, KernelBuffer.Resize(pair.Near, 32 * 1024));
        Assert.InRange(KernelBuffer.SizeOf(pair.Near)!.Value, 50_000, 96 * 1024);
    }

    private static long Sysctl(string name) => long.Parse(File.ReadAllText($"/proc/sys/net/{name}").Trim().Split()[^1], CultureInfo.InvariantCulture);
}
