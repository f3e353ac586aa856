using System.Net;
using System.Net.Sockets;
using Pico.Agent.Net;

namespace Pico.Tests.Agent.Net;

/// <summary>A name whose resolver answers when the test says so.</summary>
public sealed class ResolvedNameTests
{
    private static readonly TimeSpan Lifetime = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(4);
    private static readonly IPAddress[] Old = [IPAddress.Parse("127.0.0.2")];
    private static readonly IPAddress[] New = [IPAddress.Parse("127.0.0.3")];

    private readonly TestClock _time = new();
    private readonly List<TaskCompletionSource<IPAddress[]>> _lookUps = [];
    private readonly ResolvedName _name;

    public ResolvedNameTests() => _name = new("app.test", Lifetime, _time, _ =>
    {
        _lookUps.Add(new());
        return _lookUps[^1].Task;
    });

    [Theory]
    [InlineData(5, 0, 5)]
    [InlineData(5, 5, 4)]
    [InlineData(2, 5, 2)]
    [InlineData(5, 20, 0)]
    public void Connect_AfterASlowLookUp_EndsWithinTheServersTimeout(int timeout, int lookUp, int left) =>
        Assert.Equal(TimeSpan.FromSeconds(left), ResolvedName.TimeoutAfterLookUp(TimeSpan.FromSeconds(timeout), TimeSpan.FromSeconds(lookUp)));

    [Fact]
    public async Task Name_ThatMoves_IsFollowedAfterItsLifetime()
    {
        await AnswerAsync(Old);
        Assert.Equal(Old, await GetAsync());
        Assert.Single(_lookUps);

        _time.Advance(Lifetime);

        Assert.Equal(New, await AnswerAsync(New));
    }

    [Fact]
    public async Task Resolver_ThatIsSilent_DelaysOnlyTheFirstCaller_AndItsLateAnswerCounts()
    {
        await AnswerAsync(Old);
        _time.Advance(Lifetime);

        var first = GetAsync();
        Assert.Equal(ConnectTimeout / 4, await _time.ElapseAsync(typeof(ResolvedName)));

        Assert.Equal(Old, await first);
        Assert.Equal(Old, await GetAsync());
        Assert.Equal(2, _lookUps.Count);
        _lookUps[^1].SetResult(New);
        await Eventually.TrueAsync(async () => await GetAsync() == New);
    }

    [Fact]
    public async Task Resolver_ThatIsSilent_GetsOnlySoManyRefreshes_ButEachFirstLookUp()
    {
        using var refreshes = new SemaphoreSlim(2);
        var (answer, asked) = (Task.FromResult(Old), 0);
        var names = Enumerable.Range(0, 10).Select(CreateName).ToList();
        await Task.WhenAll(names.Select(AskAsync));
        var silence = new TaskCompletionSource<IPAddress[]>();
        (answer, asked) = (silence.Task, 0);
        _time.Advance(Lifetime);

        var known = names.ConvertAll(AskAsync);
        var unknown = AskAsync(CreateName(10));

        Assert.Equal(3, asked);
        silence.SetResult(New);
        Assert.All(await Task.WhenAll([.. known, unknown]), addresses => Assert.Equal(New, addresses));

        ResolvedName CreateName(int number) => new($"app-{number}.test", Lifetime, _time, _ => Resolve()) { Refreshes = refreshes };

        Task<IPAddress[]> Resolve()
        {
            Interlocked.Increment(ref asked);
            return answer;
        }

        static async Task<IPAddress[]> AskAsync(ResolvedName name) => await name.GetAsync(ConnectTimeout, TestContext.Current.CancellationToken);
    }

    [Fact]
    public async Task Resolver_ThatIsDown_LeavesTheLastAddresses_ForAnHour()
    {
        await AnswerAsync(Old);
        _time.Advance(TimeSpan.FromHours(1));

        Assert.Equal(Old, await FailAsync(SocketError.TryAgain));
        _time.Advance(TimeSpan.FromMinutes(59));
        Assert.Equal(Old, await FailAsync(SocketError.TryAgain));
        _time.Advance(TimeSpan.FromMinutes(1));
        await Assert.ThrowsAsync<SocketException>(() => FailAsync(SocketError.TryAgain));
    }

    [Fact]
    public async Task Name_ThatNoLongerExists_LosesItsAddresses()
    {
        await AnswerAsync(Old);
        _time.Advance(Lifetime);

        await Assert.ThrowsAsync<SocketException>(() => FailAsync(SocketError.HostNotFound));
        var failure = await Assert.ThrowsAsync<SocketException>(() => FailAsync(SocketError.TryAgain));

        Assert.Equal("app.test cannot be resolved: no resolver responded", failure.Message);
    }

    [Fact]
    public async Task FirstLookUp_ThatTakesTooLong_IsBlamedOnTheResolver()
    {
        var failure = await Assert.ThrowsAsync<SocketException>(() => _name.GetAsync(ConnectTimeout, new CancellationToken(canceled: true)).AsTask());

        Assert.Equal("app.test cannot be resolved: the resolver did not respond in time", failure.Message);
    }

    private Task<IPAddress[]> GetAsync() => _name.GetAsync(ConnectTimeout, TestContext.Current.CancellationToken).AsTask();

    private Task<IPAddress[]> AnswerAsync(IPAddress[] addresses)
    {
        var asked = GetAsync();
        _lookUps[^1].SetResult(addresses);
        return asked;
    }

    private Task<IPAddress[]> FailAsync(SocketError error)
    {
        var asked = GetAsync();
        _lookUps[^1].SetException(new SocketException((int)error));
        return asked;
    }
}
