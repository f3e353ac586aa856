using Pico.Tests.Fixtures.Tunnel;
using Pico.Tunnel;
using Pico.Tunnel.Splicing;
using static Pico.Tests.Fixtures.Tunnel.SocketPair;

namespace Pico.Tests.Tunnel.Relaying;

/// <summary>A sender must see a slow reader move long before that has read a window.</summary>
public sealed class SlowReaderTests
{
    private const int Window = 1024 * 1024;

    private static readonly TunnelOptions Options = TunnelOptions.Default with { InitialWindow = Window, ModestWindow = Window, MaxWindow = Window };

    [Fact(Timeout = 60_000)]
    public async Task Reader_ThatIsBehindAndSlow_GrantsCreditBeforeAQuarterOfItsWindow()
    {
        var clock = new TestClock();
        await using var pair = await TunnelPair.CreateAsync(Options, clock);
        var (sender, reader) = await pair.OpenAsync(Stop);
        var writing = sender.WriteAsync(new byte[Window + (Window / 4) + 1000], Stop);
        await TakeAsync(reader, Window / 4, whenItHas: Window);

        clock.Advance(TimeSpan.FromSeconds(1));
        await TakeAsync(reader, 1000, whenItHas: Window);

        await writing;
    }

    [Fact(Timeout = 60_000)]
    public async Task Splice_WhoseClientTakesAPart_GrantsThatToTheService()
    {
        await using var toService = await TunnelPair.CreateAsync(Options);
        await using var toClient = await TunnelPair.CreateAsync(Options with { InitialWindow = Window / 2 });
        var (service, fromService) = await toService.OpenAsync(Stop);
        var (forClient, _) = await toClient.OpenAsync(Stop);
        var writing = service.WriteAsync(new byte[Window + (Window / 4)], Stop);
        await TakeAsync(fromService, 0, whenItHas: Window);

        _ = StreamSplice.RunAsync(new(forClient, fromService, PacedClock.Shared), Stop);

        await writing;
    }

    private static async Task TakeAsync(TunnelStream stream, int bytes, int whenItHas)
    {
        var read = await stream.Input.ReadAtLeastAsync(whenItHas, Stop);
        stream.Input.AdvanceTo(read.Buffer.GetPosition(bytes));
    }
}
