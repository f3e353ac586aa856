using Pico.Tests.Fixtures.Tunnel;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;

namespace Pico.Tests.Tunnel.Streams;

/// <summary>On a long line, a new HTTP stream begins with the window that an idle one has returned.</summary>
public sealed class InheritedWindowTests
{
    private const int MiB = 1024 * 1024;

    private static readonly TunnelOptions Options = TunnelOptions.Default;

    private readonly TestClock _clock = new();

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Theory(Timeout = 180_000)]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Window_ThatWasReturned_ServesOneNewStream(bool isUpload)
    {
        await using var pair = await StartAsync(Options, roundTrip: 80, isUpload);
        var former = await TransferAndRestAsync(pair, EndpointProtocol.Http, isUpload);

        var (heir, next) = (await OpenAsync(pair, EndpointProtocol.Http, isUpload), await OpenAsync(pair, EndpointProtocol.Http, isUpload));

        Assert.Equal((MiB, Options.InitialWindow), (heir.Sender.SendWindow, next.Sender.SendWindow));
        await heir.Sender.WriteAsync(new byte[MiB], Cancel); // nobody reads, so no further credit comes
        await Eventually.TrueAsync(() => heir.Receiver.Granted.Received == heir.Sender.Written);
        Assert.Equal(StreamError.None, heir.Receiver.Error);
        await AssertBudgetsAreWholeAsync(pair, former, heir, next);
    }

    [Theory(Timeout = 180_000)]
    [InlineData(1, null, "Http", "Http")]
    [InlineData(80, 2048, "Http", "Http")]
    [InlineData(80, null, "Http", "Tcp")]
    [InlineData(80, null, "Http", "H2C")]
    [InlineData(80, null, "Tcp", "Http")]
    public async Task Stream_OnAShortOrLimitedLine_OrOfAnotherProtocol_InheritsNothing(int roundTrip, int? pacedGrant, string former, string next)
    {
        await using var pair = await StartAsync(Options with { PacedGrant = pacedGrant }, roundTrip);
        await TransferAndRestAsync(pair, Enum.Parse<EndpointProtocol>(former), isUpload: true);

        var ends = await OpenAsync(pair, Enum.Parse<EndpointProtocol>(next), isUpload: true);

        Assert.Equal(Options.InitialWindow, ends.Sender.SendWindow);
    }

    [Fact(Timeout = 180_000)]
    public async Task SmallRequests_ReturnTheWindow_AndAfterEightNoneInheritsIt()
    {
        await using var pair = await StartAsync(Options, roundTrip: 80);
        await TransferAndRestAsync(pair, EndpointProtocol.Http, isUpload: true);
        List<long> windows = [];

        for (var request = 0; request < 9; request++)
        {
            var ends = await OpenAsync(pair, EndpointProtocol.Http, isUpload: true);
            windows.Add(ends.Sender.SendWindow);
            await RestAsync(ends);
        }

        Assert.Equal([.. Enumerable.Repeat<long>(MiB, 8), Options.InitialWindow], windows);
    }

    [Fact(Timeout = 180_000)]
    public async Task Stream_ThatStallsWithTheWindow_DoesNotPassItOn()
    {
        await using var pair = await StartAsync(Options, roundTrip: 80);
        await TransferAndRestAsync(pair, EndpointProtocol.Http, isUpload: true);
        var stalled = await OpenAsync(pair, EndpointProtocol.Http, isUpload: true);

        await stalled.Sender.WriteAsync(new byte[MiB / 2], Cancel);
        _clock.Pass(TimeSpan.FromSeconds(2));
        await Eventually.TrueAsync(() => stalled.Receiver.ReceiveWindowSize < MiB);

        Assert.Equal(Options.InitialWindow, (await OpenAsync(pair, EndpointProtocol.Http, isUpload: true)).Sender.SendWindow);
    }

    [Fact(Timeout = 180_000)]
    public async Task SmallBudget_GivesOnlyWhatIsSpare()
    {
        var small = Options with { ReceiveBudget = 2 * MiB, InitialWindow = 64 * 1024 };
        await using var pair = await StartAsync(small, roundTrip: 80);
        await TransferAndRestAsync(pair, EndpointProtocol.Http, isUpload: true);

        var heir = await OpenAsync(pair, EndpointProtocol.Http, isUpload: true);

        Assert.InRange(heir.Sender.SendWindow, small.InitialWindow + 1, MiB - 1);
        Assert.Equal(small.ReceiveBudget / 8 * 5, pair.Client.FreeWindow);
    }

    [Theory(Timeout = 180_000)]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Reset_JustAfterAccept_LeavesTheBudgetsWhole(bool isUpload)
    {
        await using var pair = await StartAsync(Options, roundTrip: 80, isUpload);
        var former = await TransferAndRestAsync(pair, EndpointProtocol.Http, isUpload);
        pair.ClientHandler.AutoAccept = false;

        var opening = pair.Server.OpenAsync(TunnelPair.Tcp with { Protocol = EndpointProtocol.Http }, Cancel);
        var (agent, _) = await pair.ClientHandler.Opened.Reader.ReadAsync(Cancel);
        agent.Accept();
        agent.Abort(StreamError.ServiceReset);

        var server = await opening;
        await Eventually.TrueAsync(() => server.Error == StreamError.ServiceReset);
        await AssertBudgetsAreWholeAsync(pair, former, new Ends(server, agent));
        Assert.True(pair.Server.IsOpen);
    }

    private static async Task AssertBudgetsAreWholeAsync(TunnelPair pair, params Ends[] streams)
    {
        foreach (var (sender, receiver) in streams)
        {
            await sender.DisposeAsync();
            await receiver.DisposeAsync();
        }

        Assert.Equal((Options.ReceiveBudget, Options.ReceiveBudget), (pair.Server.FreeWindow, pair.Client.FreeWindow));
    }

    /// <summary>Opens a stream, and waits until its first credit has arrived.</summary>
    private static async Task<Ends> OpenAsync(TunnelPair pair, EndpointProtocol protocol, bool isUpload)
    {
        var opening = pair.Server.OpenAsync(TunnelPair.Tcp with { Protocol = protocol }, Cancel);
        var (agent, _) = await pair.ClientHandler.Opened.Reader.ReadAsync(Cancel);
        var server = await opening;
        var ends = isUpload ? new Ends(server, agent) : new Ends(agent, server);
        await PassAsync(ends.Receiver, ends.Sender, 1);
        return ends;
    }

    private static Task PassAsync(TunnelStream from, TunnelStream to, int bytes) =>
        Task.WhenAll(from.WriteAsync(new byte[bytes], Cancel).AsTask(), to.AsStream().ReadExactlyAsync(new byte[bytes], Cancel).AsTask());

    private async Task<TunnelPair> StartAsync(TunnelOptions options, int roundTrip, bool isUpload = true)
    {
        var pair = await TunnelPair.CreateAsync(options, _clock, start: false);
        var (sender, receiver) = isUpload ? (pair.Server, pair.Client) : (pair.Client, pair.Server);
        receiver.Start();
        _clock.Advance(TimeSpan.FromMilliseconds(roundTrip)); // the receiver's first ping waits for its answer
        sender.Start();
        return pair;
    }

    private async Task<Ends> TransferAndRestAsync(TunnelPair pair, EndpointProtocol protocol, bool isUpload)
    {
        var ends = await OpenAsync(pair, protocol, isUpload);
        while (ends.Sender.Written < MiB)
            await PassAsync(ends.Sender, ends.Receiver, 16 * 1024);
        await PassAsync(ends.Receiver, ends.Sender, 1); // all credit has arrived after this
        await RestAsync(ends);
        return ends;
    }

    private async Task RestAsync(Ends ends)
    {
        _clock.Pass(TimeSpan.FromSeconds(2));
        await Eventually.TrueAsync(() => ends.Receiver.ReceiveWindowSize <= ends.Receiver.Tunnel.Options.InitialWindow);
    }

    private sealed record Ends(TunnelStream Sender, TunnelStream Receiver);
}
