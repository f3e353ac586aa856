using System.Net;
using System.Text;

namespace Pico.Agent.ClientPorts.Targets;

/// <summary>
/// The <c>ports-file</c>, which keeps addresses across the forwarder's restarts. Not thread-safe, and calls may block.
/// <code>
///   1 A change appends one line, so its cost does not grow with the table.
///   2 The first line reserves counter values in advance, so a truncated file never makes the counter go back.
///   3 When the reservation is used up, or the file has an unexpected length, the file is rewritten. That also bounds its size.
/// </code>
/// Writes are not flushed to disk, because a machine crash also ends the connection pools that use the addresses.
/// </summary>
/// <remarks>Reading and writing throw <see cref="IOException"/> or <see cref="UnauthorizedAccessException"/>.</remarks>
/// <param name="path">The file's path.</param>
/// <param name="port">The port of <c>PORT=*</c>.</param>
internal sealed class AddressFile(string path, int port)
{
    /// <summary>How many counter values are reserved at a time. A restart wastes at most this many.</summary>
    public const int Reservation = 1024;

    /// <summary>Twice the largest file that a full table with the longest targets can produce.</summary>
    private const long MaxBytes = 10 * 1024 * 1024;

    // How Linux and Windows say that a file is locked.
    private const int WouldBlock = 11;
    private const int SharingViolation = unchecked((int)0x80070020);

    private readonly AddressLines _lines = new(port);
    private long _length = -1; // the file's length after the last write; -1 if unknown
    private int _reserved; // the counter's Used value in the file's first line

    public string Path => path;

    /// <summary>
    /// Keeps other forwarders away until the result is disposed of, since two would give out the same addresses.
    /// Throws <see cref="AgentConfigurationException"/> if another forwarder holds the lock.
    /// Returns null if the lock file cannot be created, in which case nothing can be written either.
    /// </summary>
    public IDisposable? Lock()
    {
        try
        {
            return new FileStream(path + ".lock", FileMode.OpenOrCreate, FileAccess.Read, FileShare.None, bufferSize: 0);
        }
        catch (IOException e) when (e.HResult is WouldBlock or SharingViolation)
        {
            throw new AgentConfigurationException([$"Another forwarder is using the ports file {path}. Stop it first, or use a separate file."]);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    /// <summary>Reads and parses the file. Returns null if it does not exist.</summary>
    public StoredAddresses? Read()
    {
        using var stream = OpenForReading();
        if (stream is null)
            return null;
        if (!stream.CanSeek)
            throw new IOException("it is not a regular file");
        if (stream.Length > MaxBytes)
            throw new IOException($"it is larger than {MaxBytes >> 20} MiB, so it probably belongs to another program");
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

    /// <summary>Rewrites the whole file.</summary>
    public void Write(AddressTable table) => Replace(table, table.Counter.Used, lastLine: "");

    /// <summary>Backs up the damaged file, and returns the copy's path.</summary>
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
        _length = -1; // if this append fails, the next change rewrites the whole file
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

    // File.Move would also replace a write-protected file, or a device such as /dev/null. Only a regular file lets its length be set.
    private void RequireReplaceable()
    {
        using var stream = Open(FileAccess.ReadWrite);
        if (stream is { CanSeek: false })
            throw new IOException("it is not a regular file");
        stream?.SetLength(stream.Length);
    }

    // Tries read-write access first, because opening a named pipe read-only blocks until it has a writer.
    private FileStream? OpenForReading()
    {
        try
        {
            return Open(FileAccess.ReadWrite);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return Directory.Exists(path) ? throw new IOException("it is a directory") : Open(FileAccess.Read);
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
