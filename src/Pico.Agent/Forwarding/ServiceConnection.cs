using System.Buffers;
using System.Net;
using Pico.Tunnel.Relaying;
using Pico.Tunnel.Transports;

namespace Pico.Agent.Forwarding;

/// <summary>A connection to a service (or, in <c>forward</c>, to a client): one reader and one writer at a time.</summary>
internal abstract class ServiceConnection : IDisposable
{
    /// <summary>Where it leads; null if that is not known.</summary>
    public virtual EndPoint? RemoteAddress => null;

    /// <summary>Null before <see cref="StartWatch"/>, and for a connection without a socket.</summary>
    public virtual SocketWatch? Watch => null;

    /// <summary>Its part of the memory for sockets; null without a memory limit.</summary>
    public virtual SocketShare? Share => null;

    /// <summary>Whether the client has ended the session.</summary>
    public Farewell Farewell { get; } = new();

    /// <summary>True once the connection's own end has been received in order.</summary>
    public bool HasEnded { get; set; }

    /// <summary>Sets <see cref="Watch"/>, which the caller disposes of.</summary>
    public virtual SocketWatch? StartWatch(SocketWatcher watcher, Action<Exception> onBroken) => null;

    /// <summary>0 is the end. With an empty buffer it waits until something can be read, so that idle connections hold no buffer.</summary>
    public abstract ValueTask<int> ReceiveAsync(Memory<byte> buffer);

    /// <summary>
    /// Receives the available bytes. Returns -1 if there are none and 0 at the end. Can wait if the connection cannot check for available data.
    /// </summary>
    public abstract ValueTask<int> TryReceiveAsync(Memory<byte> buffer);

    /// <summary>Sends all of <paramref name="data"/>.</summary>
    public abstract ValueTask SendAsync(ReadOnlySequence<byte> data);

    /// <summary>Half-close: the peer comes to its end after all that was sent.</summary>
    public abstract ValueTask CompleteSendAsync();

    /// <summary>
    /// How many of the bytes that were sent the service's machine has taken, and whether it will take no more. False for a connection that cannot tell.
    /// </summary>
    public virtual bool TryGetTaken(out long bytes, out bool isFinal)
    {
        (bytes, isFinal) = (0, false);
        return false;
    }

    /// <summary>To be asked when the end was received: the break that it was instead, if it was one; else null.</summary>
    public virtual ValueTask<Exception?> FindResetAsync(TimeProvider time) => default;

    /// <summary>
    /// Waits until <paramref name="sending"/> has ended and the peer's machine has all that was sent, but not for a peer that takes nothing: <see cref="Abort"/> throws the rest away.
    /// </summary>
    public virtual Task WhenTakenAsync(Task sending, TimeProvider time) => sending;

    /// <summary>Ends the connection at once with a TCP reset; pending calls fail. Idempotent, from any thread.</summary>
    public abstract void Abort();

    /// <summary>As <see cref="Abort"/>, but if all was sent and the half-close too, the peer still gets that.</summary>
    public virtual void Close() => Abort();

    /// <summary>Closes in order.</summary>
    public abstract void Dispose();
}
