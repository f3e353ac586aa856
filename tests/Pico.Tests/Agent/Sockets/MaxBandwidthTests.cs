using System.Net.Sockets;
using Pico.Agent;
using Pico.Agent.Dialing;
using Pico.Agent.Sockets;
using Pico.AgentCommands;
using Pico.Configuration.Loading;
using Pico.Core;
using Pico.Tests.Fixtures.Agent;
using Pico.Tunnel.Streams;
using static Pico.Tests.Fixtures.Agent.LoggedAgent;

namespace Pico.Tests.Agent.Sockets;

public sealed class MaxBandwidthTests
{
    [Theory]
    [InlineData("10Mbit/s", "10Mbit/s")]
    [InlineData("10 mbit", "10Mbit/s")]
    [InlineData("64kbps", "64kbit/s")]
    [InlineData("0.5 Gbit/s", "500Mbit/s")]
    [InlineData("1.5MB/s", "12Mbit/s")]
    [InlineData("2 MByte/s", "16Mbit/s")]
    [InlineData("1MiB/s", "8.388608Mbit/s")]
    public void Rate_WithAUnit_IsRead(string text, string expected)
    {
        Assert.True(Bandwidth.TryParse(text, out var rate));
        Assert.Equal(expected, Bandwidth.Format(rate));
    }

    [Theory]
    [InlineData("10000000")]
    [InlineData("10M")]
    [InlineData("10MB")]
    [InlineData("10Mb/s")]
    [InlineData("10MBps")]
    [InlineData("1,5Mbit/s")]
    [InlineData("-1Mbit/s")]
    [InlineData("0")]
    [InlineData("10bit/s")]
    [InlineData("99999999999999999999999999GB/s")]
    public void Rate_ThatIsUnclearOrOutOfRange_IsRefusedWithWhatWouldBeRight(string text)
    {
        using var folder = new TempFolder();

        OptionsFile.Read(AgentSettings.Definitions, folder.Write("acme.yaml", $"endpoints: a/1\nmax-bandwidth: {text}\n"), out var problems);

        Assert.Contains("in bits such as 10Mbit/s", $"{Assert.Single(problems)}", StringComparison.Ordinal);
    }

    [Fact]
    public void Rate_OfAnyText_IsRefusedOrReadAgainAsItIsWritten()
    {
        var random = TestSeed.CreateRandom();
        string[] parts = ["0", "1", "64", "999999999", ".", " ", "-", "k", "M", "Gi", "e", "bit", "B/s", "bps", "٣"];
        for (var i = 0; i < 20_000; i++)
        {
            if (!Bandwidth.TryParse(string.Concat(random.GetItems(parts, random.Next(6))), out var rate))
                continue;
            Assert.True(Bandwidth.TryParse(Bandwidth.Format(rate), out var again));
            Assert.Equal(rate, again);
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Stream_UnderALimit_MovesOnlyWithTheClock_AndArrivesWhole(bool isFromService)
    {
        var (clock, data) = (new TestClock(), new byte[6000]);
        Random.Shared.NextBytes(data);
        using var service = new TestService();
        await using var agent = await StartAsync($"db/tcp://127.0.0.1:{service.Port}", options => options.MaxBandwidth = 64_000, clock);
        await using var stream = await agent.OpenAsync();
        await using var socket = new NetworkStream(await service.Connections.Reader.ReadAsync(Soon), ownsSocket: true);
        var (from, to) = isFromService ? (socket, stream.AsStream()) : (stream.AsStream(), (Stream)socket);

        await from.WriteAsync(data, Soon);
        var received = new byte[data.Length];
        await to.ReadExactlyAsync(received.AsMemory(0, 512), Soon);
        for (var at = 512; at < data.Length; at += 512)
        {
            Assert.InRange(await clock.ElapseAsync(typeof(Pacer)), TimeSpan.FromMilliseconds(30), TimeSpan.FromMilliseconds(73));
            Assert.Equal(Math.Min(512, data.Length - at), await to.ReadAsync(received.AsMemory(at), Soon));
        }

        Assert.Equal(data, received);
    }

    [Fact]
    public void Window_OfAPacedStream_StartsSmall_AndGrowsInSmallStepsToTwoRoundTrips()
    {
        var options = DialedTunnels.CreateOptions(new AgentOptions { MaxBandwidth = 10_000_000 });
        var (budget, piece) = (options.SharedBudget!, options.PacedGrant!.Value);
        var window = new ReceiveWindow(budget.TakeInitial(options));
        Assert.Equal(options.MinWindow, window.Size);

        // One piece in 10 ms, on a path of 100 ms.
        for (var now = 10; now < 5000; now += 10)
        {
            Assert.True(window.Take(piece, piece));
            Assert.InRange(window.Update(new WindowUse(now, 100, 100, Unread: 0), options, budget), piece, 2 * piece);
        }

        Assert.InRange(window.Size, 20 * piece, 21 * piece);

        // Other streams have come, and this one gets a tenth.
        for (var now = 5000; now < 15_000; now += 100)
        {
            window.Take(piece, piece);
            window.Update(new WindowUse(now, 100, 100, Unread: window.Size - piece), options, budget);
        }

        Assert.InRange(window.Size, piece, 2 * piece);
    }
}
