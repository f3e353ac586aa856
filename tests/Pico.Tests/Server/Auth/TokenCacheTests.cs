using System.Runtime.CompilerServices;
using System.Text;
using Microsoft.Extensions.Logging.Abstractions;
using Pico.Server.Auth;
using Pico.Server.Auth.Claims;
using Pico.Server.Auth.Keys;
using Pico.Tests.Fixtures.Auth;
using Pico.Tests.Fixtures.Server;

namespace Pico.Tests.Server.Auth;

public sealed class TokenCacheTests
{
    private static readonly TimeSpan Skew = TimeSpan.FromSeconds(30);

    private readonly TestClock _time = new(new DateTimeOffset(2030, 1, 1, 0, 0, 0, TimeSpan.Zero));

    [Fact]
    public void Find_HoldsUntilTheTokenExpires()
    {
        using var cache = new TokenCache(Skew, _time);
        var token = Token(_time.GetUtcNow() + TimeSpan.FromMinutes(1));
        cache.Add("a"u8, token, keysVersion: 3);

        Assert.Same(token, cache.Find("a"u8, keysVersion: 3));
        Assert.Null(cache.Find("b"u8, keysVersion: 3));
        _time.Advance(TimeSpan.FromMinutes(1) + Skew - TimeSpan.FromTicks(1));
        Assert.Same(token, cache.Find("a"u8, keysVersion: 3));
        _time.Advance(TimeSpan.FromTicks(1));
        Assert.Null(cache.Find("a"u8, keysVersion: 3));
    }

    [Fact]
    public void Find_AfterTheKeysChanged_ForgetsWhatTheyVerified()
    {
        using var cache = new TokenCache(Skew, _time);
        cache.Add("a"u8, Token(null), keysVersion: 1);

        Assert.Null(cache.Find("a"u8, keysVersion: 2));
        cache.Add("a"u8, Token(null), keysVersion: 2);
        Assert.NotNull(cache.Find("a"u8, keysVersion: 2));
    }

    [Fact]
    public void Add_MoreThanThereIsRoomFor_KeepsWhatIsInUse()
    {
        using var cache = new TokenCache(Skew, _time);
        var used = Token(null);
        cache.Add("used"u8, used, 0);
        for (var i = 0; i < 100_000; i++)
        {
            cache.Add(Encoding.ASCII.GetBytes($"{i}"), Token(null), 0);
            if (i % 100 == 0)
                Assert.Same(used, cache.Find("used"u8, 0));
        }

        Assert.Null(cache.Find("0"u8, 0));
    }

    [Fact]
    public void Tokens_WithManyEndpoints_AreBoundedByTheirBytes()
    {
        using var cache = new TokenCache(Skew, _time);
        Assert.True(EndpointPatterns.TryParse([.. Enumerable.Range(0, 600).Select(static i => $"customer-{i:D4}-db")], out var endpoints, out _));
        const long BytesOfOne = 600 * (56 + 20); // a string of that length, and its place in a set
        var texts = Enumerable.Range(0, 2000).Select(BitConverter.GetBytes).ToList();

        texts.ForEach(text => cache.Add(text, Token(null) with { Endpoints = endpoints }, 0));

        Assert.InRange(texts.Count(text => cache.Find(text, 0) is not null) * BytesOfOne, TokenCache.Capacity / 2, TokenCache.Capacity);
        Assert.NotNull(cache.Find(texts[^1], 0));
    }

    [Fact]
    public void Tokens_ThatHaveExpiredOrAreIdle_AreFreed_AndOneInUseStays()
    {
        using var cache = new TokenCache(Skew, _time);
        var (expired, idle) = (Add(cache, "expired"u8, _time.GetUtcNow()), Add(cache, "idle"u8, expires: null));
        Add(cache, "used"u8, expires: null);

        _time.Pass(2 * Skew);
        GC.Collect();
        Assert.Equal((false, true), (expired.IsAlive, idle.IsAlive));

        for (var i = 0; i < 4; i++)
        {
            _time.Pass(TokenCache.IdleTimeout / 2);
            Assert.NotNull(cache.Find("used"u8, 0));
        }

        GC.Collect();
        Assert.False(idle.IsAlive);
        _time.Pass(2 * TokenCache.IdleTimeout);
        Assert.Empty(_time.Timers);
    }

    [Fact]
    public void Find_OfAKnownToken_AllocatesNothing()
    {
        using var cache = new TokenCache(Skew, _time);
        Add(cache, "a"u8, _time.GetUtcNow());

        Allocations.AssertNone(() => Assert.NotNull(cache.Find("a"u8, 0)));
    }

    [Fact]
    public async Task Gate_FindsWhatItVerified_UntilItsKeysAreReplaced()
    {
        using var folder = new TempFolder();
        var file = folder.Write("secret", TokenMint.Secret);
        await using var gate = TestParts.Gate(new TokenAuthOptions { SecretFiles = [file] }, "test.auth", _time, NullLogger.Instance);
        await gate.StartAsync(TestContext.Current.CancellationToken);
        var authorization = "Bearer " + TokenMint.Create("HS256", _time.GetUtcNow());

        Assert.Null(gate.Find(Encoding.ASCII.GetBytes(authorization)));
        Assert.True((await gate.VerifyAsync(authorization, TestContext.Current.CancellationToken)).IsValid);
        Assert.NotNull(gate.Find(Encoding.ASCII.GetBytes(authorization)));
        Assert.NotNull(gate.Find(Encoding.ASCII.GetBytes("bearer  " + authorization[7..] + " ")));
        Assert.Null(gate.Find(Encoding.ASCII.GetBytes(authorization[7..])));

        folder.Write("secret", new string('x', 64));
        // The timer looks; whoever comes then waits for the reading to end, since no key fits.
        _time.Advance(TokenKeys.RefreshInterval);
        Assert.Equal(TokenFailure.Signature, (await gate.VerifyAsync(authorization[..^10] + "AAAAAAAAAA", TestContext.Current.CancellationToken)).Failure);
        Assert.Null(gate.Find(Encoding.ASCII.GetBytes(authorization)));
        Assert.False((await gate.VerifyAsync(authorization, TestContext.Current.CancellationToken)).IsValid);
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private static WeakReference Add(TokenCache cache, ReadOnlySpan<byte> text, DateTimeOffset? expires)
    {
        var token = Token(expires);
        cache.Add(text, token, keysVersion: 0);
        return new(token);
    }

    private static VerifiedToken Token(DateTimeOffset? expires) => new() { Identity = "test", Endpoints = EndpointPatterns.All, Expires = expires };
}
