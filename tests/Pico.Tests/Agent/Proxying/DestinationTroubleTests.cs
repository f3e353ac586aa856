using System.Net;
using System.Net.Sockets;
using Pico.Agent.Proxying;
using Pico.Agent.Serving;
using Pico.Core.Addresses;
using Pico.Tests.Fixtures.Agent;

using static Pico.Tests.Fixtures.Agent.LoggedAgent;

namespace Pico.Tests.Agent.Proxying;

/// <summary>A proxy endpoint while its resolver, or one of its destinations, is in trouble.</summary>
public sealed class DestinationTroubleTests : IDisposable
{
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(1);

    private readonly TestClock _clock = new();
    private readonly TestService _service = new();
    private readonly DestinationConnector _connector;
    private Func<string, IPAddress[]> _resolve = _ => [IPAddress.Loopback];

    public DestinationTroubleTests() => _connector = new DestinationConnector(() => null, _clock, name => _resolve(name));

    public void Dispose()
    {
        _connector.Dispose();
        _service.Dispose();
    }

    [Theory]
    [InlineData("db.corp.:PORT", "db.corp.", "db.corp.")]
    [InlineData("db.corp.:PORT", "DB.corp", "db.corp.")]
    [InlineData("*.corp.:PORT", "db.corp", "db.corp.")]
    [InlineData("db.corp:PORT", "db.corp.", "db.corp")]
    [InlineData("other.corp:PORT", "db.corp.", "db.corp.")]
    [InlineData("db.corp:PORT", "db.corp", "db.corp")]
    [InlineData("db.corp.:PORT+*.corp:PORT", "db.corp", "db.corp")]
    [InlineData("db.corp.:PORT+db.corp:1", "db.corp", "db.corp.")]
    [InlineData("other.corp.:PORT", "db.corp", "db.corp")]
    public async Task Name_WithAFinalDotInItsRule_IsLookedUpWithoutSearchDomains(string rules, string name, string expected)
    {
        var asked = new List<string>();
        _resolve = written =>
        {
            asked.Add(written);
            return [IPAddress.Loopback];
        };

        await ConnectAsync(name, $"{rules}+127.0.0.1:PORT".Replace("PORT", $"{_service.Port}", StringComparison.Ordinal));

        Assert.Equal([expected], asked);
    }

    [Fact]
    public async Task Name_ThatHasWorked_WorksWhileTheResolverFails_AndItsAddressIsStillJudged()
    {
        await ConnectAsync("db.corp");
        _resolve = _ => throw new SocketException((int)SocketError.TryAgain);
        _clock.Advance(TimeSpan.FromMinutes(1));

        await ConnectAsync("db.corp");
        await Assert.ThrowsAsync<ForbiddenDestinationException>(() => ConnectAsync("db.corp", $"db.corp:{_service.Port}"));
    }

    [Fact]
    public async Task Name_ThatHasWorked_KeepsItsAddress_WhileAClientGuessesNames()
    {
        await ConnectAsync("db.corp");
        _resolve = _ => throw new SocketException((int)SocketError.TryAgain);

        for (var i = 0; i <= DestinationNames.MaxNames; i++)
            await Assert.ThrowsAsync<ForbiddenDestinationException>(() => ConnectAsync($"guess{i}.corp"));

        await ConnectAsync("db.corp");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Name_ThatIsForbidden_IsLookedUpEachTime_WhetherItExistsOrNot(bool exists)
    {
        var lookUps = 0;
        _resolve = _ => ++lookUps > 0 && exists ? [IPAddress.Parse("127.0.0.2")] : [];

        for (var i = 0; i < 3; i++)
            await Assert.ThrowsAsync<ForbiddenDestinationException>(() => ConnectAsync("hr.other"));

        Assert.Equal(3, lookUps);
    }

    [Theory]
    [InlineData("db.corp", SocketError.HostNotFound, true)]
    [InlineData("db.corp", SocketError.NoData, true)]
    [InlineData("wiki.corp", SocketError.TryAgain, true)]
    [InlineData("db.other", SocketError.TryAgain, true)]
    [InlineData("db.corp", SocketError.TryAgain, false)]
    public async Task Name_WithoutAnAddress_IsForbidden_UnlessARuleHasItInFullAndTheResolverFailed(string name, SocketError answer, bool isForbidden)
    {
        _resolve = _ => throw new SocketException((int)answer);

        await Assert.ThrowsAsync(isForbidden ? typeof(ForbiddenDestinationException) : typeof(SocketException), () => ConnectAsync(name));
    }

    [Fact]
    public async Task Name_ThatNobodyAnswers_HasOneLookUp_AndHoldsUpNoOther()
    {
        using var answer = new ManualResetEventSlim();
        var lookUps = 0;
        _resolve = name =>
        {
            if (name == "slow.corp" && Interlocked.Increment(ref lookUps) > 0)
                answer.Wait(Soon);
            return [IPAddress.Loopback];
        };
        var slow = Enumerable.Range(0, 20).Select(_ => ConnectAsync("slow.corp")).ToArray();

        await ConnectAsync("db.corp");

        Assert.DoesNotContain(slow, connecting => connecting.IsCompleted);
        answer.Set();
        await Task.WhenAll(slow);
        Assert.Equal(1, lookUps);
    }

    [Fact]
    public async Task Destination_ThatHangs_TakesOnlyItsShareOfTheConnects()
    {
        using var slots = new ConnectSlots(256);
        using var giveUp = new CancellationTokenSource();
        var (endpoint, dead) = (new object(), new object());
        var waiting = Enumerable.Range(0, 200).Select(_ => slots.TakeAsync(endpoint, dead, giveUp.Token).AsTask()).ToArray();

        using var ofAnother = await slots.TakeAsync(endpoint, new object(), Soon);

        Assert.Equal(16, waiting.Count(slot => slot.IsCompleted));
        (await waiting[0]).Dispose();
        await waiting[16].WaitAsync(Soon);
        await giveUp.CancelAsync();
    }

    private async Task ConnectAsync(string name, string? rules = null)
    {
        var allow = AllowList.Parse(rules ?? $"db.corp:{_service.Port}+*.corp:{_service.Port}+127.0.0.1:{_service.Port}", out _)!;
        using var connection = await _connector.ConnectAsync(allow, Destination.Parse(name, _service.Port)!, Timeout, Soon);
    }
}
