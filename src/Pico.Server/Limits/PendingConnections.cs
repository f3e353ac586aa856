using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;
using Pico.Core;
using Pico.Tunnel.Transports;

namespace Pico.Server.Limits;

/// <summary>
/// A fixed number of places for connections that the server has not admitted, so that they take nothing from those that it has. Any thread.
/// When all are taken, the oldest connection without a running request gives way. Until one may, the listener waits, and newer connections
/// stay in the kernel's queue. So a burst is slowed down, and none of it is refused.
/// </summary>
/// <param name="places">How many it holds.</param>
/// <param name="grace">How long a connection keeps its place, unless it is silent or has had its answer.</param>
/// <param name="time">The clock.</param>
internal sealed class PendingConnections(int places, TimeSpan grace, TimeProvider time)
{
    /// <summary>The grace of a handshake. It suffices for TLS on a slow line that loses a packet.</summary>
    public static readonly TimeSpan HandshakeGrace = TimeSpan.FromSeconds(5);

    /// <summary>The time in which the server reads and answers what a new connection has sent. No connection gives way earlier.</summary>
    public static readonly TimeSpan LeastGrace = TimeSpan.FromMilliseconds(50);

    /// <summary>How many of the oldest connections are examined for a newcomer. Each costs system calls.</summary>
    private const int Candidates = 8;

    /// <summary>
    /// A connection is silent if it has given the server nothing to answer for this long. The kernel measures that, also in its queue,
    /// so a queue of silent connections delays others only once.
    /// </summary>
    private static readonly TimeSpan Silence = TimeSpan.FromSeconds(1);

    private readonly ChangeSignal _freed = new();
    private readonly Lock _lock = new(); // guards the next two, and each place's state
    private readonly LinkedList<Place> _taken = [];
    private int _requests;

    /// <summary>Is called for each connection that has given way.</summary>
    public Action? OnGaveWay { get; init; }

    /// <summary>Gives <paramref name="socket"/> a place, after the grace at the latest. The caller disposes of it.</summary>
    public async ValueTask<Place> EnterAsync(Socket socket)
    {
        var place = new Place(this, socket);
        while (!TryEnter(place))
        {
            var freed = _freed.Next;
            if (TryEnter(place))
                break;
            await freed.WaitAsync(LeastGrace, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        return place;
    }

    private bool TryEnter(Place place)
    {
        Place? oldest = null;
        lock (_lock)
        {
            if (_taken.Count == places)
            {
                oldest = _taken.Where(static taken => !taken.HasRequest && !taken.WaitsForServer).Take(Candidates).FirstOrDefault(MustGiveWay);
                if (oldest is null)
                    return false;
                _taken.Remove(oldest.Node);
            }

            place.EnteredAt = time.GetTimestamp();
            _taken.AddLast(place.Node);
        }

        if (oldest is null)
            return true;
        oldest.Connection!.Abort(new ConnectionAbortedException("The connection has no running request, and a newer one needs its place."));
        OnGaveWay?.Invoke();
        return true;
    }

    private bool MustGiveWay(Place place)
    {
        var age = time.GetElapsedTime(place.EnteredAt);
        if (age < LeastGrace || place.Connection is null)
            return false;
        var isSilent = TcpState.ReadSinceLastSent(place.Socket) >= Silence && TcpState.CountUnread(place.Socket) == 0;
        return age >= grace || isSilent || place.WasAnswered;
    }

    private void BeginRequest(Place place)
    {
        lock (_lock)
        {
            if (place.Node.List is null || _requests >= places / 4 * 3)
                return;
            _requests++;
            place.HasRequest = true;
        }
    }

    private void SetWaiting(Place place, bool waitsForServer)
    {
        lock (_lock)
            (place.WaitsForServer, place.EnteredAt) = (waitsForServer, time.GetTimestamp());
    }

    private void EndRequest(Place place)
    {
        lock (_lock)
        {
            if (place.HasRequest)
                _requests--;
            (place.HasRequest, place.WasAnswered) = (false, true);
        }
    }

    private void Leave(Place place)
    {
        lock (_lock)
        {
            if (place.Node.List is null)
                return;
            EndRequest(place);
            _taken.Remove(place.Node);
        }

        _freed.Raise();
    }

    /// <summary>One connection's place. It is a feature of the connection.</summary>
    public sealed class Place : IDisposable
    {
        private readonly PendingConnections _all;

        /// <summary>Only for <see cref="EnterAsync"/>.</summary>
        internal Place(PendingConnections all, Socket socket) => (_all, Socket, Node) = (all, socket, new(this));

        /// <summary>What is aborted when it gives way. The listener sets it.</summary>
        public ConnectionContext? Connection { get; set; }

        internal Socket Socket { get; }

        internal LinkedListNode<Place> Node { get; }

        internal long EnteredAt { get; set; }

        internal bool HasRequest { get; set; }

        internal bool WasAnswered { get; set; }

        internal bool WaitsForServer { get; set; }

        /// <summary>
        /// Keeps the connection from giving way until <see cref="EndRequest"/>, unless three quarters of the places are kept so already:
        /// requests that stall must not shut out new connections.
        /// </summary>
        public void BeginRequest() => _all.BeginRequest(this);

        /// <summary>The connection has had its answer, and may give way.</summary>
        public void EndRequest() => _all.EndRequest(this);

        /// <summary>Keeps the connection from giving way while it waits for the server's CPU, since its silence is not its own then.</summary>
        public void BeginWait() => _all.SetWaiting(this, waitsForServer: true);

        /// <summary>The connection has its turn, and its grace begins again.</summary>
        public void EndWait() => _all.SetWaiting(this, waitsForServer: false);

        /// <summary>Frees the place, because the connection was admitted or has ended. Idempotent.</summary>
        public void Dispose() => _all.Leave(this);
    }
}
