using System.Globalization;
using System.Text;

namespace Pico.AgentCommands.Installing.Windows;

/// <summary>
/// A log in numbered files, such as <c>agent-000007.log</c>. When one is full the next begins, and the oldest is deleted.
/// No file is renamed, since Windows refuses that while somebody reads it. A write is never split, so a file ends with a whole line.
/// </summary>
/// <param name="folder">Where the files are.</param>
/// <param name="name">The prefix of the file names.</param>
/// <param name="maxLength">The maximum file size, in bytes.</param>
/// <param name="maxFiles">How many files are kept.</param>
internal sealed class LogFiles(string folder, string name, int maxLength = 10_000_000, int maxFiles = 10) : Stream
{
    private const int LastLines = 10;

    private readonly Lock _lock = new();
    private FileStream? _file;

    public override bool CanRead => false;

    public override bool CanSeek => false;

    public override bool CanWrite => true;

    public override long Length => throw new NotSupportedException();

    public override long Position { get => throw new NotSupportedException(); set => throw new NotSupportedException(); }

    /// <summary>The last lines of the newest file.</summary>
    public static string ReadLastLines(string folder, string name)
    {
        if (FindNumbers(folder, name) is not [.., var newest])
            return "(none)";
        using var file = new FileStream(PathOf(folder, name, newest), FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);
        using var reader = new StreamReader(file, Encoding.UTF8);
        return string.Join('\n', reader.ReadToEnd().TrimEnd().Split('\n').TakeLast(LastLines));
    }

    public override void Write(byte[] buffer, int offset, int count) => Write(buffer.AsSpan(offset, count));

    public override void Write(ReadOnlySpan<byte> buffer)
    {
        lock (_lock)
        {
            try
            {
                _file ??= Open(isNext: false);
                if (_file.Position > 0 && _file.Position + buffer.Length > maxLength)
                {
                    CloseFile();
                    _file = Open(isNext: true);
                }

                _file.Write(buffer);
            }
            catch (UnauthorizedAccessException e)
            {
                throw new IOException($"permission denied in {folder}", e);
            }
        }
    }

    public override void Flush()
    {
        // Nothing is buffered.
    }

    public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    /// <summary>Closes the file. A later write reopens it, because the process may print a final error after logging has shut down.</summary>
    protected override void Dispose(bool disposing)
    {
        lock (_lock)
            CloseFile();
        base.Dispose(disposing);
    }

    private static string PathOf(string folder, string name, int number) => Path.Combine(folder, $"{name}-{number:D6}.log");

    private static int[] FindNumbers(string folder, string name) =>
    [
        .. Directory.GetFiles(folder, $"{name}-*")
            .Where(file => file.EndsWith(".log", StringComparison.Ordinal))
            .Select(file => Path.GetFileNameWithoutExtension(file)[(name.Length + 1)..])
            .Select(text => int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number : 0)
            .Where(number => number > 0)
            .Order(),
    ];

    private FileStream Open(bool isNext)
    {
        var numbers = FindNumbers(folder, name);
        var current = numbers is [.., var newest] ? newest + (isNext ? 1 : 0) : 1;
        foreach (var number in numbers.Where(number => number <= current - maxFiles))
        {
            try
            {
                File.Delete(PathOf(folder, name, number));
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                // A reader has the file open. The next rollover tries again.
            }
        }

        return new(PathOf(folder, name, current), FileMode.Append, FileAccess.Write, FileShare.Read, bufferSize: 0);
    }

    private void CloseFile()
    {
        _file?.Dispose();
        _file = null;
    }
}
