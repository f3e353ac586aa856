using Pico.Core.Files;

namespace Pico.Tests.Core.Files;

/// <summary>The ways in which logrotate treats the connection log and the access log. No time passes in these tests.</summary>
public sealed class LogRotationTests
{
    [Theory]
    [InlineData("create", "")]
    [InlineData("create", "one\n")]
    [InlineData("nocreate", "one\n")]
    [InlineData("copytruncate", "one\n")]
    public void Line_RightAfterARotationWithCompression_IsInTheNewFile(string way, string before)
    {
        using var folder = new TempFolder();
        var path = folder.File("log");
        using var log = new LogOutput(path, new TestClock());
        log.Write(System.Text.Encoding.ASCII.GetBytes(before));

        if (way != "copytruncate")
            File.Delete(path);
        if (way != "nocreate")
            new FileStream(path, FileMode.Create, FileAccess.Write, FileShare.ReadWrite).Dispose();
        log.Write("two\n"u8);
        log.Write("three\n"u8);

        Assert.Equal("two\nthree\n", File.ReadAllText(path));
    }

    [Theory]
    [InlineData("two\n")]
    [InlineData("a longer line\n")]
    public void NewFile_ThatAnotherWriterHasFilled_IsNotTakenForTheOldOne(string other)
    {
        using var folder = new TempFolder();
        var path = folder.File("log");
        using var log = new LogOutput(path, new TestClock());
        log.Write("one\n"u8);

        File.Move(path, path + ".1");
        File.SetLastWriteTimeUtc(path + ".1", DateTime.UnixEpoch); // a coarse clock could give both files the same time
        File.WriteAllText(path, other);
        log.Write("three\n"u8);

        Assert.Equal(other + "three\n", File.ReadAllText(path));
    }
}
