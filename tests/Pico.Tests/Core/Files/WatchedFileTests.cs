using Pico.Core.Files;

namespace Pico.Tests.Core.Files;

public sealed class WatchedFileTests : IDisposable
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(5);

    private readonly TempFolder _folder = new();
    private readonly TestClock _clock = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void Read_BehindASwappedLink_GivesTheSameArrayUntilTheContentChanges()
    {
        File.CreateSymbolicLink(_folder.File("link"), _folder.Write("first", "a"));
        var file = new WatchedFile(_folder.File("link"), _clock);
        var first = file.Read();

        _clock.Advance(Interval);
        Swap(_folder.Write("second", "a"));
        Assert.Same(first, file.Read());
        Assert.Equal(Interval, file.UnchangedFor);

        Swap(_folder.Write("third", "b"));
        Assert.Equal("b"u8.ToArray(), file.Read());
        Assert.Equal(TimeSpan.Zero, file.UnchangedFor);
    }

    [Fact]
    public void Read_OfAMissingFile_IsEmptyOnlyIfItWasThereAndStaysAway()
    {
        var file = new WatchedFile(_folder.File("keys"), _clock) { IsEmptyWhenRemoved = true };
        Assert.Throws<FileNotFoundException>(file.Read);
        Assert.Throws<FileNotFoundException>(file.Read);
        _folder.Write("keys", "a");
        Assert.NotEmpty(file.Read());

        File.Delete(_folder.File("keys"));

        Assert.Throws<FileNotFoundException>(file.Read);
        Assert.Empty(file.Read());
    }

    [Theory]
    [InlineData("", true)]
    [InlineData(" \r\n", true)]
    [InlineData("\uFEFF", true)]
    [InlineData("# nothing", false)]
    public void File_WithoutText_IsUnfinishedForFiveSeconds(string text, bool isEmpty)
    {
        var file = new WatchedFile(_folder.Write("list", text), _clock);
        file.Read();

        _clock.Advance(TimeSpan.FromSeconds(4));
        file.Read();
        Assert.Equal(isEmpty, file.IsUnfinished);

        _clock.Advance(TimeSpan.FromSeconds(1));
        file.Read();
        Assert.False(file.IsUnfinished);
    }

    [Fact]
    public async Task Watcher_OfAFolder_PollsSoonAfterAChangeAndAtItsInterval()
    {
        var polls = 0;
        using (var watcher = new FileWatcher(Interval, _clock, () => Interlocked.Increment(ref polls)))
        {
            Assert.Null(watcher.WatchFolderOf(_folder.File("later")));
            Assert.Equal("no such directory", watcher.WatchFolderOf(_folder.File("nowhere/file")));

            Directory.CreateDirectory(_folder.File("..data"));
            Assert.Equal(FileWatcher.SettleTime, await _clock.ElapseAsync(new(typeof(FileWatcher), "WatchFolderOf")));
            Assert.Equal(1, polls);
            _clock.Advance(Interval);
            Assert.Equal(2, polls);
        }

        _clock.Advance(Interval);
        Assert.Equal(2, polls);
    }

    private void Swap(string target)
    {
        File.Delete(_folder.File("link"));
        File.CreateSymbolicLink(_folder.File("link"), target);
    }
}
