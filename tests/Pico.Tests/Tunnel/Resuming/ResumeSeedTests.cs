using System.Buffers;
using System.Collections.Concurrent;
using Pico.Tests.Fixtures.Tunnel;
using Pico.Tunnel;

namespace Pico.Tests.Tunnel.Resuming;

/// <summary>
/// Real tunnels over connections that break at random bytes of either direction, also within a resume's HELLOs and within what is sent again.
/// The clock stands still, so no time-out and no timed acknowledgement helps.
/// </summary>
public sealed class ResumeSeedTests(ITestOutputHelper output)
{
    private const int SeedsPerCase = 250;

    private static readonly byte[] Noise = MakeNoise();

    [Theory]
    [InlineData(0)]
    [InlineData(250)]
    [InlineData(500)]
    [InlineData(750)]
    public async Task Streams_WhoseConnectionsBreakAtRandomBytes_DeliverExactlyWhatWasSent(int first)
    {
        var resumes = 0;
        for (var seed = first; seed < first + SeedsPerCase; seed++)
        {
            try
            {
                resumes += await RunAsync(seed).WaitAsync(TimeSpan.FromSeconds(60), PacedClock.Shared, TestContext.Current.CancellationToken);
            }
            catch (Exception)
            {
                output.WriteLine($"seed {seed}");
                throw;
            }
        }

        output.WriteLine($"{resumes} resumes");
        Assert.InRange(resumes, SeedsPerCase, int.MaxValue);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(100)]
    public async Task Streams_WhoseAgentMeetsHangingDialsAndRelaysThatGoAway_DeliverExactlyWhatWasSent(int first)
    {
        var met = new ConcurrentDictionary<TroubledNetwork.Trouble, int>();
        for (var seed = first; seed < first + 100; seed++)
        {
            try
            {
                await RunWithAgentAsync(seed, met).WaitAsync(TimeSpan.FromSeconds(60), PacedClock.Shared, TestContext.Current.CancellationToken);
            }
            catch (Exception)
            {
                output.WriteLine($"seed {seed}");
                throw;
            }
        }

        output.WriteLine(string.Join(", ", met));
        Assert.Equal(Enum.GetValues<TroubledNetwork.Trouble>(), met.Keys.Order());
    }

    /// <summary>A connection that breaks at a random byte, after at least <paramref name="least"/>.</summary>
    internal static Wire NextWire(Random random, int least, bool mayBeSilent = true)
    {
        var at = least + random.Next(random.Next(4) switch { 0 => 130, 1 => 2_000, _ => 150_000 });
        var isUp = random.Next(2) == 0;
        var largestRead = random.Next(4) == 0 ? random.Next(500, 5_000) : int.MaxValue;
        return new Wire(isUp ? at : long.MaxValue, isUp ? long.MaxValue : at, breaksSilently: random.Next(3) == 0 && mayBeSilent, largestRead);
    }

    private static async Task RunWithAgentAsync(int seed, ConcurrentDictionary<TroubledNetwork.Trouble, int> met)
    {
        var random = new Random(seed);
        var wire = NextWire(random, least: 200);
        await using var pair = await ResumablePair.CreateAsync(wire, budget: random.Next(2) == 0 ? 0 : 16 * 1024 * 1024);
        var transfers = TransferAsync(pair, new Random(random.Next()));
        await new TroubledNetwork(pair, wire, random, trouble => met.AddOrUpdate(trouble, 1, static (_, count) => count + 1)).RunAsync(transfers);
        await transfers;
    }

    private static async Task<int> RunAsync(int seed)
    {
        var random = new Random(seed);
        var wire = NextWire(random, least: 200); // the first handshake passes
        var pair = await ResumablePair.CreateAsync(wire, budget: random.Next(2) == 0 ? 0 : 16 * 1024 * 1024, keepsBuffer: random.Next(2) == 0);
        var transfers = TransferAsync(pair, new Random(random.Next()));
        for (var breaks = random.Next(12); await Task.WhenAny(wire.Broken, transfers) != transfers; breaks--)
            await ResumeAsync(pair, wire = breaks > 0 ? NextWire(random, least: 0) : new Wire());
        await transfers;

        await pair.DisposeAsync();
        Assert.Equal(0, pair.Options.ReplayBudget.Held);
        return pair.Server.Line.Resumes;
    }

    private static async Task ResumeAsync(ResumablePair pair, Wire wire)
    {
        using var giveUp = new CancellationTokenSource();
        var resuming = pair.ResumeAsync(wire, giveUp.Token);
        await Task.WhenAny(resuming, wire.Broken);
        await giveUp.CancelAsync();
        await resuming.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!resuming.IsCompletedSuccessfully)
            await Task.WhenAny(wire.Broken, pair.Client.Completion, pair.Server.Completion);
        Assert.False(pair.Client.Completion.IsCompleted || pair.Server.Completion.IsCompleted, "the tunnel has ended");
    }

    private static async Task TransferAsync(ResumablePair pair, Random random)
    {
        var running = new List<Task>();
        for (var streams = random.Next(1, 4); streams > 0; streams--)
        {
            var (server, client) = await pair.OpenAsync(CancellationToken.None);
            running.Add(PassAsync(server, client, new Random(random.Next())));
            running.Add(PassAsync(client, server, new Random(random.Next())));
        }

        await foreach (var ended in Task.WhenEach(running))
            await ended;
    }

    private static async Task PassAsync(TunnelStream from, TunnelStream to, Random random)
    {
        var sent = Noise.AsMemory(random.Next(100_000), random.Next(random.Next(3) == 0 ? 300_000 : 20_000));
        await foreach (var ended in Task.WhenEach(ExpectAsync(to, sent), WriteAsync(from, sent, random)))
            await ended;
    }

    private static async Task WriteAsync(TunnelStream from, ReadOnlyMemory<byte> sent, Random random)
    {
        for (var rest = sent; !rest.IsEmpty;)
        {
            var count = Math.Min(rest.Length, 1 + random.Next(random.Next(3) == 0 ? 150_000 : 3_000));
            await from.WriteAsync(rest[..count]);
            rest = rest[count..];
        }

        from.CompleteOutput();
    }

    private static async Task ExpectAsync(TunnelStream stream, ReadOnlyMemory<byte> expected)
    {
        while (true)
        {
            var result = await stream.Input.ReadAsync();
            Assert.True(expected.Span.StartsWith(result.Buffer.ToArray()), "other bytes came than were sent");
            expected = expected[(int)result.Buffer.Length..];
            stream.Input.AdvanceTo(result.Buffer.End);
            if (result.IsCompleted)
                break;
        }

        Assert.Equal(0, expected.Length);
    }

    private static byte[] MakeNoise()
    {
        var noise = new byte[400_000];
        new Random(1).NextBytes(noise);
        return noise;
    }
}
