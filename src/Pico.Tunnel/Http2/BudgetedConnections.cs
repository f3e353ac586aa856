using System.Globalization;
using System.Text;

namespace Pico.Tunnel.Http2;

/// <summary>
/// The connections of one of .NET's HTTP/2 clients, whose responses draw their windows from their tunnel's budget. That client knows no budget, and never
/// shrinks a window. So it is told that its windows are huge, and its WINDOW_UPDATE frames are replaced. Any thread.
/// It does not tell which stream a response came on. So each head gets one more field, by which <see cref="Claim"/> finds the window.
/// </summary>
public sealed class BudgetedConnections
{
    /// <summary>The window that the client has to be given. It is the largest that .NET allows.</summary>
    public const int ClientWindow = 16 * 1024 * 1024;

    /// <summary>The field that names a response's window. The reader of the response removes it.</summary>
    public const string FieldName = "x-pico-window";

    /// <summary>Joins the values of a request's field, so that the service gets a field for each. No valid value contains it.</summary>
    public const char ValueSeparator = '\n';

    /// <summary>The length of <see cref="FieldName"/>'s field in HPACK.</summary>
    internal const int FieldLength = 32;

    private const int Digits = 16;

    /// <summary>A literal with a new name, which leaves the service's table alone (RFC 7541 6.2.2).</summary>
    private static readonly byte[] FieldStart = [0, (byte)FieldName.Length, .. Encoding.ASCII.GetBytes(FieldName), Digits];

    private readonly Lock _lock = new();
    private readonly Dictionary<int, CallWindows> _connections = []; // under _lock
    private int _lastNumber; // under _lock
    private volatile CallWindows? _newest;

    /// <summary>True while the service has to keep unsent responses for the newest connection.</summary>
    public bool HasBacklog => _newest?.HasBacklog == true;

    /// <summary>True while a call on the newest connection waits for its response, or for the rest of it.</summary>
    public bool HasOpenCalls => _newest?.HasOpenCalls == true;

    /// <summary>Makes a connection for the client. It reads from <paramref name="stream"/>, and writes to <paramref name="output"/>, which it owns.</summary>
    public Stream Open(TunnelStream stream, Stream output)
    {
        ArgumentNullException.ThrowIfNull(stream);
        var frames = new FrameOutput(output);
        var windows = new CallWindows(stream.Tunnel.Credit.Budget, frames, stream.Tunnel.Time);
        int number;
        lock (_lock)
            _connections.Add(number = ++_lastNumber, windows);
        _newest = windows;
        return new BudgetedConnection(stream.Input, new(windows, number), frames, windows, Close);

        void Close()
        {
            lock (_lock)
                _connections.Remove(number);
            windows.Close();
            output.Dispose();
        }
    }

    /// <summary>Returns the window that the last <see cref="FieldName"/> of a response names; null if it needs none. The caller disposes of it.</summary>
    /// <param name="value">The field's value.</param>
    /// <param name="length">The response's <c>Content-Length</c>, or 0.</param>
    public CallWindow? Claim(string? value, long length = 0)
    {
        if (!long.TryParse(value, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var name))
            return null;
        CallWindows? windows;
        lock (_lock)
            windows = _connections.GetValueOrDefault((int)(name >> 32));
        return windows?.Claim((int)name, length);
    }

    /// <summary>Writes the field for a stream of the connection with that <paramref name="number"/>.</summary>
    internal static void WriteField(Span<byte> to, int number, int streamId)
    {
        FieldStart.CopyTo(to);
        (((long)number << 32) | (uint)streamId).TryFormat(to[FieldStart.Length..], out _, "x16", CultureInfo.InvariantCulture);
    }
}
