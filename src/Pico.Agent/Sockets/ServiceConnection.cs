using System.Buffers;
using System.Net;
using System.Net.Sockets;
using System.Runtime.CompilerServices;
using Pico.Tunnel.Relaying;
using Pico.Tunnel.Transports;

namespace Pico.Agent.Sockets;

/// <summary>
/// A plain or encrypted TCP connection to a service (or, in <c>forward</c>, to a client): one reader and one writer at a time. It tells a break from an end.
/// </summary>
internal abstract class ServiceConnection : IDisposable
{
    private readonly SocketSender _sender;

    /// <summary>Takes over <paramref name="socket"/>. The other parameters are those of <see cref="RelayedSocket.Begin"/>.</summary>
    protected ServiceConnection(Socket socket, SocketBudget? budget = null, int ownBytes = 0)
    {
        (Socket, Relayed, _sender) = (socket, new RelayedSocket(socket), new SocketSender(socket, SendSomeAsync));
        Relayed.Begin(budget, ownBytes);
    }

    /// <summary>Where it leads; null if that is not known.</summary>
    public EndPoint? RemoteAddress
    {
        get
        {
            try
            {
                return Socket.RemoteEndPoint;
            }
            catch (SocketException)
            {
                return null; // the service has reset the connection already
            }
        }
    }

    /// <summary>Null before <see cref="StartWatch"/>.</summary>
    public SocketWatch? Watch => Relayed.Watch;

    /// <summary>Its part of the memory for sockets; null without a memory limit.</summary>
    public SocketShare? Share => Relayed.Share;

    protected Socket Socket { get; }

    protected RelayedSocket Relayed { get; }

    /// <summary>Sets <see cref="Watch"/>, which the caller disposes of.</summary>
    public SocketWatch StartWatch(SocketWatcher watcher, Action<Exception> onBroken) => Relayed.Watch = new SocketWatch(watcher, Socket, onBroken);

    /// <summary>0 is the end. With an empty buffer it waits until something can be read, so that idle connections hold no buffer.</summary>
    public abstract ValueTask<int> ReceiveAsync(Memory<byte> buffer);

    /// <summary>
    /// Receives the available bytes. Returns -1 if there are none and 0 at the end. Can wait if the connection cannot check for available data.
    /// </summary>
    public abstract ValueTask<int> TryReceiveAsync(Memory<byte> buffer);

    /// <summary>Sends all of <paramref name="data"/>.</summary>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder))]
    public async ValueTask SendAsync(ReadOnlySequence<byte> data)
    {
        Watch?.RecordUse();
        Share?.BeginSend((int)data.Length);
        try
        {
            await _sender.SendAsync(data);
        }
        catch (Exception) when (_sender.HasFoundEnd)
        {
            Watch?.RecordHalfClose();
            throw;
        }
        finally
        {
            Share?.EndSend();
        }
    }

    /// <summary>Half-close: the peer comes to its end after all that was sent.</summary>
    public abstract ValueTask CompleteSendAsync();

    /// <summary>
    /// How many of the bytes that were sent the service's machine has taken, and whether it will take no more. False for a connection that cannot tell.
    /// </summary>
    public abstract bool TryGetTaken(out long bytes, out bool isFinal);

    /// <summary>Call this after reading EOF. Returns the break that caused it, or null if the end was orderly.</summary>
    public async ValueTask<Exception?> FindBreakAsync(TimeProvider time) => await _sender.FindBreakAsync(time) ?? FindHiddenReset();

    /// <summary>
    /// Waits until <paramref name="sending"/> has ended and the peer's machine has all that was sent, but not for a peer that takes nothing: <see cref="Abort"/> throws the rest away.
    /// </summary>
    public Task WhenTakenAsync(Task sending, TimeProvider time, bool skipsDelayedAck = false) =>
        TcpState.WhenTakenAsync(Socket, sending, time, skipsDelayedAck);

    /// <summary>Ends the connection at once with a TCP reset; pending calls fail. Idempotent, from any thread.</summary>
    public virtual void Abort() => Relayed.Reset();

    /// <summary>As <see cref="Abort"/>, but if all was sent and the half-close too, the peer still gets that.</summary>
    public void Close() => Relayed.Close();

    /// <summary>Closes in order.</summary>
    public virtual void Dispose()
    {
        Relayed.Finish();
        Relayed.Close();
    }

    /// <inheritdoc cref="TcpFin.FindHiddenReset"/>
    protected virtual Exception? FindHiddenReset() => TcpFin.FindHiddenReset(Socket);

    /// <summary>Sends a prefix of <paramref name="data"/>, and returns its length.</summary>
    protected abstract ValueTask<int> SendSomeAsync(ReadOnlySequence<byte> data);
}
