using System.Globalization;
using System.Text.RegularExpressions;
using Pico.Agent;
using Pico.Agent.Dialing;
using Pico.Agent.Memory;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Tunnel;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;
using static Pico.Tests.Fixtures.Agent.LoggedAgent;

namespace Pico.Tests.Agent.Memory;

public sealed class MemoryPlanTests
{
    private const long MiB = 1024 * 1024;

    /// <summary>The table in docs/sizing.md: a limit in MiB, and the connections without and with TLS.</summary>
    public static TheoryData<int, int, int> Table =>
    [
        .. Regex.Matches(File.ReadAllText(Path.Combine(Repository.Root, "docs", "sizing.md")), @"(?m)^\| (\d+) MiB[^|]*\| ([\d,]+) \| ([\d,]+) \|")
            .Select(row => (Number(row.Groups[1]), Number(row.Groups[2]), Number(row.Groups[3]))),
    ];

    [Theory]
    [MemberData(nameof(Table))]
    public void Container_WithALimit_AdmitsWhatTheManualSays(int limit, int plain, int withTls)
    {
        static int Count(MemoryPlan plan, bool hasTls)
        {
            var room = new StreamRoom(plan);
            return Enumerable.Range(0, 10_000).Count(_ => room.TryTake(hasTls) is not null);
        }

        var plan = OfContainer(limit);

        Assert.Equal((plain, withTls), (Count(plan, hasTls: false), Count(plan, hasTls: true)));
        Assert.InRange(plan.Streams + (2 * plan.Windows) + plan.Replay + plan.Reads, 0, plan.Heap - (8 * MiB));
    }

    [Fact]
    public void Machine_WithoutALimit_HasTheFullBudgets_AndCountsNoStreams()
    {
        var plan = new MemoryPlan(256 * MiB, IsLimited: false);
        var room = new StreamRoom(plan);

        Assert.Equal((20 * MiB, 20 * MiB, 4 * MiB), (plan.Windows, plan.Replay, plan.Reads));
        Assert.All(Enumerable.Range(0, 10_000), _ => Assert.NotNull(room.TryTake(hasTls: true)));
    }

    [Fact]
    public async Task Agent_ThatIsFull_RefusesNewStreams_UntilOneEnds()
    {
        var plan = OfContainer(8);
        using var service = new TestService { Serve = TestService.EchoAsync };
        await using var agent = await StartAsync($"db/tcp://127.0.0.1:{service.Port}", options => options.Memory = plan);
        var open = await Task.WhenAll(Enumerable.Range(0, (int)(plan.Streams / MemoryPlan.StreamBytes)).Select(_ => agent.OpenAsync()));

        var refusal = await Assert.ThrowsAsync<StreamException>(agent.OpenAsync);
        Assert.Equal(StreamError.TooManyStreams, refusal.Error);
        Assert.Contains($"supports {open.Length} connections", refusal.Message, StringComparison.Ordinal);

        await open[0].WriteAsync("a"u8.ToArray(), Soon);
        Assert.Equal(1, await open[0].AsStream().ReadAsync(new byte[9], Soon));
        await open[0].DisposeAsync();
        await Eventually.TrueAsync(async () => await Record.ExceptionAsync(agent.OpenAsync) is null);
    }

    [Fact]
    public async Task LeastWindow_UnderALimit_LiesInSmallBlocks()
    {
        var options = TunnelOptions.Default with { HasMemoryLimit = true, ReceiveBudget = 0 };
        await using var pair = await TunnelPair.CreateAsync(options);
        var (node, agent) = await pair.OpenAsync(Soon);

        await node.WriteAsync(new byte[options.MinWindow], Soon);

        var result = await agent.Input.ReadAtLeastAsync(options.MinWindow, Soon);
        foreach (var segment in result.Buffer)
            Assert.Equal(4096, segment.Length);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Stream_ThatHasEndedWithUnreadData_CountsUntilItIsDisposedOf(bool isReset)
    {
        var plan = OfContainer(32);
        var options = DialedTunnels.CreateOptions(new AgentOptions { Memory = plan }) with { SharedBudget = null, ReceiveBudget = plan.Windows };
        await using var pair = await TunnelPair.CreateAsync(options);
        var (node, agent) = await pair.OpenAsync(Soon);
        agent.CompleteOutput();

        await node.WriteAsync(new byte[options.InitialWindow], Soon);
        if (isReset)
            node.Abort(StreamError.ServiceReset);
        else
            node.CompleteOutput();
        await pair.Client.WhenIdleAsync(Soon);
        Assert.Equal(plan.Windows - options.InitialWindow + options.MinWindow, pair.Client.FreeWindow);

        await agent.DisposeAsync();
        await agent.DisposeAsync();
        Assert.Equal(plan.Windows, pair.Client.FreeWindow);
    }

    private static int Number(Group cell) => int.Parse(cell.ValueSpan, NumberStyles.AllowThousands, CultureInfo.InvariantCulture);

    // The runtime gives the heap three quarters.
    private static MemoryPlan OfContainer(int mebibytes) => new(mebibytes * MiB * 3 / 4, IsLimited: true);
}
