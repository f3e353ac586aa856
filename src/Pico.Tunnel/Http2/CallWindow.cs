using Pico.Tunnel.Streams;

namespace Pico.Tunnel.Http2;

/// <summary>The receive window of one HTTP/2 request. Whoever reads the response reports that, and disposes of this at the end. Any thread.</summary>
public sealed class CallWindow : IDisposable
{
    /// <summary>Guarded, like all of its state, by the lock of its <see cref="CallWindows"/>.</summary>
    internal ReceiveWindow Window = new(CallWindows.Options.MinWindow);

    private readonly CallWindows _connection;

    internal CallWindow(CallWindows connection, int id) => (_connection, Id) = (connection, id);

    /// <summary>The number of its HTTP/2 stream.</summary>
    internal int Id { get; }

    /// <summary>The bytes that have arrived, and were not read.</summary>
    internal int Unread { get; set; }

    /// <summary>The bytes that were read, and for which the service has had no credit yet.</summary>
    internal int Owed { get; set; }

    /// <summary>The part of <see cref="Unread"/> that its own window does not cover.</summary>
    internal int Overdraft { get; set; }

    /// <summary>The bytes that its head has announced, and that have not arrived.</summary>
    internal long Announced { get; set; }

    /// <summary>When its reader fell behind; null while it keeps up.</summary>
    internal LinkedListNode<long>? BehindSince { get; set; }

    /// <summary>True once the service has sent everything.</summary>
    internal bool IsEnded { get; set; }

    /// <summary>True once it has a reader, who will dispose of it.</summary>
    internal bool IsClaimed { get; set; }

    /// <summary>True if the last poll found it ended and without a reader.</summary>
    internal bool WasOrphan { get; set; }

    /// <summary>True once nothing of it is charged any more.</summary>
    internal bool IsRemoved { get; set; }

    /// <summary>Records that <paramref name="bytes"/> of the response's body were read, which lets the service send more.</summary>
    public void RecordRead(int bytes) => _connection.RecordRead(this, bytes);

    /// <summary>Returns what it holds to the budget. Idempotent.</summary>
    public void Dispose() => _connection.Release(this);
}
