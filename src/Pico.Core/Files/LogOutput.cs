using Microsoft.Win32.SafeHandles;

namespace Pico.Core.Files;

/// <summary>
/// Writes the server's access log or the agent's connection log to standard output, or appends it to a file.
/// The file is reopened after SIGHUP, and after log rotation has moved or truncated it.
/// Each write checks for rotation first, since the old file may be compressed and deleted at once. Not thread-safe.
/// </summary>
/// <remarks>
/// logrotate needs no script, only <c>create</c>, <c>compress</c> and <c>delaycompress</c>. The last preserves a line written during the rotation.
/// </remarks>
public sealed class LogOutput(string output, TimeProvider time) : IDisposable
{
    /// <summary>The value that selects standard output.</summary>
    public const string StandardOutput = "stdout";

    private readonly bool _isFile = !IsStandardOutput(output);
    private Stream? _stream;
    private SafeFileHandle? _handle;
    private long _length;
    private FileWatcher? _hangUp;
    private volatile bool _mustReopen;

    // The line that a failed write left incomplete, and how many of its bytes were written.
    private byte[] _cutLine = [];
    private int _cutAt;

    /// <summary>True if a write has failed in the middle of a line. The next write finishes that line first, so the caller must not repeat it.</summary>
    public bool HasCutLine => _cutLine.Length > 0;

    /// <summary>True if <paramref name="output"/> is <see cref="StandardOutput"/>, in any case of letters. <c>./stdout</c> is a file.</summary>
    public static bool IsStandardOutput(string output) => StandardOutput.Equals(output, StringComparison.OrdinalIgnoreCase);

    /// <summary>Writes whole lines, and flushes. Throws on I/O errors, including a broken pipe.</summary>
    public void Write(ReadOnlySpan<byte> lines)
    {
        if (_isFile && _stream is { CanSeek: true } && (_mustReopen || MayBeRotated()))
            Close();
        _stream ??= Open();
        while (_cutAt < _cutLine.Length)
            _cutAt += WriteSome(_cutLine.AsSpan(_cutAt));
        (_cutLine, _cutAt) = ([], 0);

        var done = 0;
        try
        {
            while (done < lines.Length)
                done += WriteSome(lines[done..]);
        }
        catch (IOException) when (done > 0 && lines[done - 1] != '\n')
        {
            var start = lines[..done].LastIndexOf((byte)'\n') + 1;
            (_cutLine, _cutAt) = (lines[start..(done + lines[done..].IndexOf((byte)'\n') + 1)].ToArray(), done - start);
            throw;
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _hangUp?.Dispose();
        Close();
    }

    private int WriteSome(ReadOnlySpan<byte> bytes)
    {
        var count = bytes.Length;
        if (OperatingSystem.IsLinux())
        {
            count = Descriptor.WriteSome(_handle!, bytes);
        }
        else
        {
            _stream!.Write(bytes);
            _stream.Flush();
        }

        _length += count;
        return count;
    }

    private Stream Open()
    {
        _hangUp ??= new FileWatcher(Timeout.InfiniteTimeSpan, time, () => _mustReopen = true);
        _mustReopen = false;
        if (!_isFile)
        {
            _handle = OperatingSystem.IsLinux() ? Descriptor.StandardOutput() : null;
            return _handle is null ? StandardStreams.OpenOutput() : Stream.Null;
        }

        // The framework would report a lack of permission.
        if (Directory.Exists(output))
            throw new IOException($"{output} is a directory, not a file");
        var file = new FileStream(output, FileMode.Append, FileAccess.Write, FileShare.ReadWrite | FileShare.Delete, bufferSize: 0);
        var length = file.CanSeek ? file.Length : 0;
        // A different length means a new file, so write the incomplete line again from its start.
        _cutAt = length == _length ? _cutAt : 0;
        (_handle, _length) = (file.SafeFileHandle, length);
        if (OperatingSystem.IsLinux())
            Descriptor.AlwaysAppend(_handle);
        return file;
    }

    // .NET exposes no file identity, so compare length and modification time, which differ between two files unless both are empty.
    // A false positive only reopens the same file.
    private bool MayBeRotated()
    {
        var file = new FileInfo(output);
        return !file.Exists || _length == 0 || file.Length != _length || file.LastWriteTimeUtc != File.GetLastWriteTimeUtc(_handle!);
    }

    private void Close()
    {
        _stream?.Dispose();
        _stream = null;
    }
}
