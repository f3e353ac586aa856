using System.Net;
using System.Text;

namespace Pico.Agent.ClientPorts;

/// <summary>
/// The <c>ports-file</c>, in which addresses outlive their forwarder. One thread at a time, which may block.
/// <code>
///   1 A change appends one line, so its cost does not grow with the table.
///   2 The first line spends values of the counter in advance. So a file that has lost its end never makes the counter go back.
///   3 When those are used up, or the file is not as it was left, a new file takes its place. That also bounds its size.
/// </code>
/// It is not flushed to the disk: the pools that hold its addresses run on this machine, and end with it.
/// </summary>
/// <remarks>Reading and writing throw <see cref="IOException"/> or <see cref="UnauthorizedAccessException"/>.</remarks>
/// <param name="path">Where it is.</param>
/// <param name="port">The port of <c>PORT=*</c>.</param>
internal sealed class AddressFile(string path, int port)
{
    /// <summary>How many values of the counter are spent in advance. A restart wastes at most so many.</summary>
    public const int Reservation = 1024;

    /// <summary>Twice what a full table with the longest targets can leave.</summary>
    private const long MaxBytes = 10 * 1024 * 1024;

    // How Linux and Windows say that a file is locked.
    private const int WouldBlock = 11;
    private const int SharingViolation = unchecked((int)0x80070020);

    private readonly AddressLines _lines = new(port);
    private long _length = -1; // of the file as it was left
    private int _reserved; // the counter's used values, as its first line has them

    /// <summary>Where it is.</summary>
    public string Path => path;

    /// <summary>
    /// Keeps other forwarders away until the result is disposed of, since two would give out the same addresses.
    /// Throws <see cref="AgentConfigurationException"/> if one has the file. Null where no lock can be made, and so nothing can be written.
    /// </summary>
    public IDisposable? Lock()
    {
        try
        {
            return new FileStream(path + ".lock", FileMode.OpenOrCreate, FileAccess.Read, FileShare.None, bufferSize: 0);
        }
        catch (IOException e) when (e.HResult is WouldBlock or SharingViolation)
        {
            throw new AgentConfigurationException([$"Another forwarder uses the ports file {path}. Stop it first, or give each its own file."]);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    /// <summary>What it holds; null if there is no such file.</summary>
    public StoredAddresses? Read()
    {
        using var stream = OpenForReading();
        if (stream is null)
            return null;
        if (!stream.CanSeek)
            throw new IOException("it is no regular file");
        if (stream.Length > MaxBytes)
            throw new IOException($"it has more than {MaxBytes >> 20} MiB, so it is another program's");
        // A device has no length, and may have no end.
        using TextReader text = stream.Length == 0 ? new StringReader("") : new StreamReader(stream);
        return _lines.Read(text);
    }

    /// <summary>Stores that <paramref name="target"/> gets the next address of <paramref name="table"/>. Call it before the table changes.</summary>
    public void RecordAdded(AddressTable table, string target, IPAddress address)
    {
        var line = _lines.WriteAdded(target, address);
        if (table.Counter.Used >= _reserved || !TryAppend(line)) // 1
            Replace(table, Math.Min(table.Counter.Used + Reservation, AddressPermutation.Size), line); // 2, 3
    }

    /// <summary>Stores that <paramref name="target"/> has left <paramref name="table"/>.</summary>
    public void RecordDeleted(AddressTable table, string target, IPAddress address)
    {
        if (!TryAppend(_lines.WriteDeleted(target, address)))
            Write(table);
    }

    /// <summary>Writes all of it anew.</summary>
    public void Write(AddressTable table) => Replace(table, table.Counter.Used, lastLine: "");

    /// <summary>Copies it as it is, and gives the copy's path.</summary>
    public string KeepCopy()
    {
        var copy = path + ".damaged";
        File.Delete(copy);
        File.Copy(path, copy);
        return copy;
    }

    private bool TryAppend(string line)
    {
        var (expected, bytes) = (_length, Encoding.UTF8.GetBytes(line));
        _length = -1; // a change that fails here is made up for by the next one
        using var stream = Open(FileAccess.ReadWrite);
        if (stream is not { CanSeek: true } || stream.Length != expected)
            return false;
        stream.Position = expected;
        stream.Write(bytes);
        _length = expected + bytes.Length;
        return true;
    }

    private void Replace(AddressTable table, int reserved, string lastLine)
    {
        _length = -1;
        RequireReplaceable();
        var draft = path + ".new";
        var options = new FileStreamOptions { Mode = FileMode.CreateNew, Access = FileAccess.Write };
        if (!OperatingSystem.IsWindows())
            options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        File.Delete(draft);
        using (var text = new StreamWriter(draft, options))
        {
            text.Write(_lines.WriteCounter(table.Counter with { Used = reserved }));
            foreach (var (target, address) in table.Addresses)
                text.Write(_lines.WriteAdded(target, address));
            text.Write(lastLine);
        }

        var length = new FileInfo(draft).Length;
        File.Move(draft, path, overwrite: true);
        (_length, _reserved) = (length, reserved);
    }

    // A move would also replace a file that is write-protected, or a device such as /dev/null. Only a regular file lets its length be set.
    private void RequireReplaceable()
    {
        using var stream = Open(FileAccess.ReadWrite);
        if (stream is { CanSeek: false })
            throw new IOException("it is no regular file");
        stream?.SetLength(stream.Length);
    }

    // With the right to write, opening a named pipe does not wait for a writer.
    private FileStream? OpenForReading()
    {
        try
        {
            return Open(FileAccess.ReadWrite);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return Directory.Exists(path) ? throw new IOException("it is a folder") : Open(FileAccess.Read);
        }
    }

    private FileStream? Open(FileAccess access)
    {
        try
        {
            return new FileStream(path, FileMode.Open, access, FileShare.ReadWrite, bufferSize: 0);
        }
        catch (FileNotFoundException)
        {
            return null;
        }
    }
}
