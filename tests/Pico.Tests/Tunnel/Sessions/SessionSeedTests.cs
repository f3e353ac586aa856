using System.Buffers;
using Pico.Tests.Fixtures.Tunnel;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Sessions;

namespace Pico.Tests.Tunnel.Sessions;

/// <summary>
/// Sessions whose legs break at random bytes: within data, acknowledgements, ends and the resumes themselves. Moves and late tries come in between.
/// </summary>
public sealed class SessionSeedTests(ITestOutputHelper output)
{
    private const int LeastSeeds = 300;
    private const int MostSeeds = 600;
    private const int LeastResumes = 300;

    [Theory]
    [InlineData(16 * 1024 * 1024)]
    [InlineData(100 * 1024)]
    [InlineData(0)]
    public async Task Session_WithAnyRoomForItsLogs_DeliversExactlyWhatWasSent(int budget)
    {
        var outcomes = await RunAllAsync(budget);

        Assert.All(outcomes, static outcome => Assert.True(outcome.IsWhole, $"seed {outcome.Seed}"));
        Assert.InRange(CountResumes(outcomes), LeastResumes, int.MaxValue);
    }

    private static int CountResumes(List<Outcome> outcomes) => outcomes.Sum(static outcome => outcome.Resumes);

    private async Task<List<Outcome>> RunAllAsync(long budget)
    {
        var (first, outcomes) = (TestSeed.Get(), new List<Outcome>());
        try
        {
            // A seed gives little more than one resume on average, so some runs need further seeds.
            while (outcomes.Count < (CountResumes(outcomes) < LeastResumes ? MostSeeds : LeastSeeds))
                outcomes.Add(await RunAsync(first + outcomes.Count, budget).WaitAsync(TimeSpan.FromSeconds(60), PacedClock.Shared, TestContext.Current.CancellationToken));
        }
        finally
        {
            output.WriteLine($"seeds {first} to {first + outcomes.Count}: {CountResumes(outcomes)} resumes");
        }

        return outcomes;
    }

    private static async Task<Outcome> RunAsync(int seed, long budget)
    {
        var random = new Random(seed);
        await using var pair = await SessionPair.CreateAsync(NextWire(random, least: 200), budget);
        var (up, down) = (NextBytes(random), NextBytes(random));
        var forwarder = TransferAsync(pair.Forwarder, up, down, new Random(random.Next()));
        var agent = TransferAsync(pair.Agent, down, up, new Random(random.Next()));

        var resumes = await KeepGoingAsync(pair, forwarder, moves: random.Next(3), random);

        // The forwarder's last word may be lost.
        for (var changed = pair.Agent.Legs.Changed; !agent.IsCompleted; changed = pair.Agent.Legs.Changed)
        {
            if (pair.Agent.Legs.IsWaiting)
                pair.Time.Advance(SessionWait.ForPath);
            await Task.WhenAny(changed, agent);
        }

        var areWhole = await Task.WhenAll(forwarder, agent);
        Assert.Equal((0, 0, 0, 0), (pair.ForwarderKeeper.Held, pair.AgentKeeper.Held, pair.ForwarderKeeper.Count, pair.AgentKeeper.Count));
        return new(seed, areWhole is [true, true], resumes);
    }

    private static async Task<int> KeepGoingAsync(SessionPair pair, Task forwarder, int moves, Random random)
    {
        var (legs, resumes) = (pair.Forwarder.Legs, 0);
        for (var changed = legs.Changed; !forwarder.IsCompleted; changed = legs.Changed)
        {
            if (!legs.NeedsLeg && (legs.IsOver || moves-- <= 0))
            {
                await Task.WhenAny(changed, forwarder);
                continue;
            }

            var late = random.Next(4) == 0 ? pair.AskInVain() : null;
            var error = await pair.ResumeAsync(NextWire(random, least: 60));
            if (error == StreamError.UnknownSession && legs.IsWaiting)
                legs.GiveUp("the agent has no such session");
            if (error != StreamError.None)
                continue;
            resumes++;
            if (late is not null)
                Assert.Null((await pair.SendAsync(late, new Wire())).Leg);
        }

        return resumes;
    }

    /// <summary>True if all of <paramref name="expected"/> has come, with its end. False after a reset, before which only right bytes have come.</summary>
    private static async Task<bool> TransferAsync(Session session, byte[] sent, byte[] expected, Random random)
    {
        var largestWrite = random.Next(2) == 0 ? 2_000 : 70_000;
        var writing = Task.Run(async () =>
        {
            foreach (var chunk in sent.Chunk(largestWrite))
                await session.WriteAsync(chunk);
            session.CompleteOutput();
        });
        try
        {
            await ExpectAsync(session, expected, random);
            await writing;
            return true;
        }
        catch (StreamException)
        {
            await writing.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
            return false;
        }
        finally
        {
            await session.DisposeAsync();
        }
    }

    private static async Task ExpectAsync(Session session, byte[] expected, Random random)
    {
        var position = 0;
        for (var isOver = false; !isOver;)
        {
            var result = await session.ReadAsync();
            var taken = result.Buffer.Slice(0, random.Next(3) == 0 ? (result.Buffer.Length + 1) / 2 : result.Buffer.Length);
            if (random.Next(3) == 0)
                await Task.Yield(); // so that a leg is replaced while its bytes are in use
            Assert.True(expected.AsSpan(position).StartsWith(taken.ToArray()), $"wrong bytes from {position} on");
            position += (int)taken.Length;
            isOver = result.IsCompleted && taken.Length == result.Buffer.Length;
            session.Advance(taken);
        }

        Assert.Equal(expected.Length, position);
    }

    /// <summary>Most wires break early, where the frames of a resume and of a short session's end are.</summary>
    private static Wire NextWire(Random random, int least)
    {
        var at = least + random.Next(random.Next(8) switch { < 4 => 130, < 6 => 2_000, 6 => 20_000, _ => 150_000 });
        return random.Next(2) == 0 ? new Wire(up: at) : new Wire(down: at);
    }

    private static byte[] NextBytes(Random random)
    {
        var bytes = new byte[random.Next(random.Next(4) switch { 0 => 2, 1 => 300, 2 => 6_000, _ => 200_000 })];
        random.NextBytes(bytes);
        return bytes;
    }

    private sealed record Outcome(int Seed, bool IsWhole, int Resumes);
}
