using Microsoft.Extensions.Logging;
using Pico.Gossip;
using Pico.Server.Cluster;
using Pico.Server.Errors;
using Pico.Tests.Fixtures.Agent;

namespace Pico.Tests.Server.Cluster;

public sealed class GossipKeysTests : IDisposable
{
    private static readonly TimeSpan Look = TimeSpan.FromSeconds(10);

    private readonly TestClock _time = new(new DateTimeOffset(2030, 1, 1, 0, 0, 0, TimeSpan.Zero));
    private readonly TempFolder _folder = new();
    private readonly RecordingLogger _log = new();
    private readonly List<int> _taken = [];

    public void Dispose()
    {
        _folder.Dispose();
        _log.Dispose();
    }

    [Fact]
    public void File_ThatWasEmptied_TakesItsKeysBack_WhileAnotherHasOne()
    {
        using var keys = Start(Key(), Key());
        _folder.Write("1", "");
        _time.Advance(Look);
        Assert.Equal([1], _taken);
    }

    [Fact]
    public void Files_ThatWereAllEmptied_LeaveTheClusterProtected_AndSaySoOnce()
    {
        using var keys = Start(Key(), Key());
        _folder.Write("0", "");
        _folder.Write("1", "\n");
        _time.Advance(Look);
        _time.Advance(Look);
        Assert.Empty(_taken);
        Assert.Single(_log.Messages, m => m.Level == LogLevel.Error && m.Message.Contains("would let anyone join", StringComparison.Ordinal));

        _folder.Write("0", Key());
        _time.Advance(Look);
        Assert.Equal([1], _taken);
    }

    [Theory]
    [InlineData("no key")]
    [InlineData(null)]
    public void File_ThatCannotBeRead_KeepsItsKeys_AndHoldsUpNoOther(string? content)
    {
        using var keys = Start(Key(), Key() + "\n" + Key());
        if (content is null)
            File.Delete(_folder.File("0"));
        else
            _folder.Write("0", content);
        _folder.Write("1", Key());
        _time.Advance(Look);
        Assert.Equal([2], _taken);
        Assert.Single(_log.Messages, m => m.Level == LogLevel.Error && m.Message.Contains(_folder.File("0"), StringComparison.Ordinal));
    }

    [Fact]
    public void File_ThatIsEmptyForAMoment_IsBeingWritten_AndKeepsItsKeysUntilTheNextLook()
    {
        using var keys = Start(Key(), Key());
        _folder.Write("1", "");
        File.SetLastWriteTimeUtc(_folder.File("1"), (_time.GetUtcNow() + Look).UtcDateTime);
        _time.Advance(Look);
        Assert.Empty(_taken);
        _time.Advance(Look);
        Assert.Equal([1], _taken);
    }

    [Fact]
    public void File_ThatWasTakenAway_TakesItsKeysBackAtTheSecondLook()
    {
        using var keys = Start(Key(), "# the old key\n" + Key());
        File.Delete(_folder.File("1"));
        _time.Advance(Look);
        Assert.Empty(_taken);
        _time.Advance(Look);
        Assert.Equal([1], _taken);
    }

    [Fact]
    public void Start_WithFilesAndNoKey_Fails()
    {
        var error = Assert.Throws<ServerStartException>(() => Start("", "\n"));
        Assert.Contains("cluster.key-files", error.Message, StringComparison.Ordinal);
    }

    private static string Key() => Convert.ToBase64String(System.Security.Cryptography.RandomNumberGenerator.GetBytes(GossipKey.Length));

    private GossipKeys Start(params string[] files)
    {
        var options = new ClusterOptions { KeyFiles = [.. files.Select((text, i) => _folder.Write($"{i}", text))] };
        var keys = new GossipKeys(options, _time, new Logger<GossipKeys>(_log));
        Assert.NotEmpty(keys.Read());
        keys.Watch(ring => _taken.Add(ring.Count));
        return keys;
    }
}
