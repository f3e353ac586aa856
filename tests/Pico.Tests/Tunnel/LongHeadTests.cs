using Pico.Tests.Fixtures.Tunnel;

namespace Pico.Tests.Tunnel;

/// <summary>A reader that takes nothing until it has a whole head, on a tunnel whose budget is used up.</summary>
public sealed class LongHeadTests
{
    private const int LeastWindow = 16 * 1024;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Theory(Timeout = 60_000)]
    [InlineData(LeastWindow + 1)]
    [InlineData(64 * 1024)]
    public async Task Head_ThatIsLongerThanItsWindow_Arrives_AndItsBudgetReturns(int length)
    {
        await using var pair = await TunnelPair.CreateAsync(new() { ReceiveBudget = 0 });
        var (server, client) = await pair.OpenAsync(Cancel);

        var writing = client.WriteAsync(new byte[length], Cancel);

        Assert.Equal(length, (await server.Input.ReadAtLeastAsync(length, Cancel)).Buffer.Length);
        await writing;
        Assert.InRange(pair.Server.Credit.Budget.Held, 1, 2 * length);
        await server.DisposeAsync();
        Assert.Equal(0, pair.Server.Credit.Budget.Held);
    }

    [Fact(Timeout = 60_000)]
    public async Task Reader_ThatMerelyPauses_GetsNoLargerWindow()
    {
        await using var pair = await TunnelPair.CreateAsync(new() { ReceiveBudget = 0 });
        var (server, client) = await pair.OpenAsync(Cancel);
        await client.WriteAsync(new byte[LeastWindow], Cancel);

        server.Input.AdvanceTo((await server.Input.ReadAsync(Cancel)).Buffer.Start);

        Assert.Equal(LeastWindow, server.ReceiveWindowSize);
    }
}
