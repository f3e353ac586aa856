using Microsoft.Extensions.Logging.Abstractions;
using Pico.Agent.Dialing;
using Pico.Core.Files;

namespace Pico.Tests.Agent.Dialing;

/// <summary><c>forward</c> asks for its token at each connection, and reads the file only if that may have changed.</summary>
public sealed class TokenStampTests : IDisposable
{
    private readonly TempFolder _folder = new();
    private readonly TestClock _time = new();
    private bool _hasStamps;

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private string Token => _folder.File("token");

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData("written")]
    [InlineData("renamed")]
    [InlineData("relinked")]
    public async Task Token_ThatWasJustReplaced_IsTheNextOneInUse(string how)
    {
        // As the kubelet lays it out.
        Directory.CreateDirectory(_folder.File("one"));
        Directory.CreateDirectory(_folder.File("two"));
        var (one, two) = (_folder.Write("one/token", "token-1"), _folder.Write("two/token", "token-2"));
        Directory.CreateSymbolicLink(_folder.File("data"), "one");
        File.CreateSymbolicLink(Token, "data/token");
        var source = await ReadUntilSettledAsync();

        if (how == "written")
            _folder.Write("one/token", "token-2");
        if (how == "renamed")
            File.Move(two, one, overwrite: true);
        if (how == "relinked")
        {
            Directory.Delete(_folder.File("data"));
            Directory.CreateSymbolicLink(_folder.File("data"), "two");
        }

        Assert.Equal("token-2", (await source.ReadAsync(Stop)).Token);
    }

    [Fact]
    public async Task Token_ThatChangesFasterThanTheKernelsClock_IsNeverStale()
    {
        _folder.Write("token", "token-0");
        var source = await ReadUntilSettledAsync();

        for (var i = 1; i < 200; i++)
        {
            _folder.Write("token", $"token-{i % 10}");
            Assert.Equal($"token-{i % 10}", (await source.ReadAsync(Stop)).Token);
            await source.ReadAsync(Stop);
        }
    }

    [Fact]
    public async Task Token_ThatIsUnchanged_NeedsNoOtherThread_UntilAPollWouldBeDue()
    {
        _folder.Write("token", "token-1");
        var source = await ReadUntilSettledAsync();
        Assert.SkipUnless(_hasStamps, "This kernel cannot look at a file without waiting.");
        // A read on another thread does not begin for a caller who has left.
        var left = new CancellationToken(canceled: true);

        // The kernel refuses a look while any mount of the machine changes.
        await Eventually.TrueAsync(async () => await source.ReadAsync(Stop) is { Token: "token-1" } && source.ReadAsync(left).IsCompletedSuccessfully);
        _time.Advance(CredentialSource.PollInterval);
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => source.ReadAsync(left));
    }

    [Fact]
    public async Task Token_ThatIsReplacedAfterQuietPolls_IsInUseAfterTheNextOne()
    {
        _folder.Write("token", "token-1");
        var source = await ReadUntilSettledAsync();
        using var stop = new CancellationTokenSource();
        var watching = source.WatchAsync(stop.Token);
        _time.Advance(CredentialSource.PollInterval);
        _time.Advance(CredentialSource.PollInterval);

        _folder.Write("token", "token-2");
        _time.Advance(CredentialSource.PollInterval);

        await Eventually.TrueAsync(() => source.Current.Token == "token-2");
        await stop.CancelAsync();
        await watching;
    }

    private async Task<CredentialSource> ReadUntilSettledAsync()
    {
        var source = new CredentialSource("", Token, _time, NullLogger.Instance) { IsAskedOften = true };
        var began = PacedClock.Shared.GetTimestamp();
        // Reading brings the path into the kernel's cache. An old kernel never gives a stamp.
        await Eventually.TrueAsync(() =>
        {
            var isLate = PacedClock.Shared.GetElapsedTime(began) > TimeSpan.FromSeconds(3);
            _hasStamps = File.ReadAllText(Token).Length > 0 && FileStamp.TryTake(Token) is not null;
            return _hasStamps || isLate;
        });
        await source.ReadAsync(Stop);
        await source.ReadAsync(Stop);
        return source;
    }
}
