using System.Diagnostics.CodeAnalysis;
using Pico.Server.Errors;
using Pico.Server.Upstreams.Opening;
using Pico.Tunnel;

namespace Pico.Server.Upstreams.Pooling;

/// <summary>
/// The idle streams that belong to one client connection alone, since the service has authenticated the connection behind them, or is about to: any other client
/// would be answered as this one. So do those that lead to the destination of a plain request at the client proxy.
/// They end with the client's connection, with their upstream, or when the service closes them. A feature of the connection.
/// </summary>
internal sealed class ClientStreams : IDisposable
{
    /// <summary>How many are kept: a client of HTTP/1.1 needs one for each endpoint that it asks, one of HTTP/2 as many as it has requests at once.</summary>
    public const int MaxCount = 16;

    private readonly Lock _access = new();
    private List<Entry>? _entries; // under _access; the latest last; made by the first stream, which most clients never have
    private bool _closed;          // under _access

    /// <summary>True if the client has ever had a stream of its own.</summary>
    public bool IsUsed => Volatile.Read(ref _entries) is not null;

    /// <summary>
    /// Gives the client's own stream to <paramref name="endpoint"/>, if there is one; the caller owes what it owes for one of <see cref="UpstreamConnector.ConnectAsync"/>.
    /// Or the error to answer with: <see cref="ConnectResult.IsHandshakeLost"/> if the request continues a handshake whose connection is gone.
    /// </summary>
    /// <param name="endpoint">Where to.</param>
    /// <param name="authenticates">The request has credentials for the connection.</param>
    /// <param name="oneAtATime">True if the client's requests are sequential, so one without credentials abandons the handshake. Concurrent requests leave the handshake alone.</param>
    /// <param name="result">The stream, or the error.</param>
    /// <param name="key">
    /// Only a stream that was kept with the same key will do. One connection to the client proxy can carry the requests of several logins.
    /// </param>
    /// <param name="onlyRecent">True if the request cannot be sent again, so it must not meet a service that closes an idle connection.</param>
    public bool TryRent(
        EndpointUpstreams endpoint, bool authenticates, bool oneAtATime, out ConnectResult result, string? key = null, bool onlyRecent = false)
    {
        while (TryTake(endpoint.EndpointId, key, authenticates, oneAtATime, out var entry))
        {
            if (!entry.Upstream.Idle.TryRelease(entry.Stream, out var idle))
            {
                if (!authenticates || !entry.IsInHandshake)
                    continue;
                result = ConnectResult.HandshakeLost();
                return true;
            }

            var mayBeFrozen = entry.Upstream.IsSilent ? endpoint.Upstreams.Length > 1 : idle >= Upstream.SilentAfter && endpoint.HasOtherAgent(entry.Upstream);
            if ((mayBeFrozen || (onlyRecent && idle >= IdleStreams.RecentAge)) && !entry.IsInHandshake)
            {
                entry.Upstream.Idle.Finish(entry.Stream); // the client logs in again, at an agent that answers
                continue;
            }

            var error = entry.Upstream.BeginRequest();
            if (error != ProxyError.None)
            {
                entry.Upstream.Idle.Finish(entry.Stream);
                result = ConnectResult.Failed(error, $"The agent for '{endpoint.EndpointId}' has reached a limit set in its token.");
                return true;
            }

            result = ConnectResult.Rented(entry.Upstream, entry.Stream, entry.IsInHandshake && authenticates);
            return true;
        }

        result = default;
        return false;
    }

    /// <summary>Takes a stream whose exchange is over, and of whose last read nobody uses the result any more.</summary>
    /// <param name="upstream">Where it leads.</param>
    /// <param name="stream">The stream.</param>
    /// <param name="fate">Where it goes.</param>
    /// <param name="offer">What its last response has offered.</param>
    /// <param name="idleLifetime">For how long the service keeps its connection.</param>
    /// <param name="key">See <see cref="TryRent"/>.</param>
    public void Release(Upstream upstream, TunnelStream stream, StreamFate fate, AuthenticationOffer offer, TimeSpan idleLifetime, string? key = null)
    {
        if (fate == StreamFate.Share)
            upstream.Idle.Return(stream, idleLifetime);
        if (fate == StreamFate.Finish)
            upstream.Idle.Finish(stream);
        if (fate == StreamFate.FinishUpload)
            upstream.Idle.Finish(stream, patience: IdleStreams.MaxAge);
        if (fate is StreamFate.Close or StreamFate.LoseHandshake)
            stream.CloseAfterReading();
        if (fate is StreamFate.KeepForClient or StreamFate.LoseHandshake)
            Return(upstream, stream, offer, key, idleLifetime);
    }

    /// <summary>Keeps a stream whose last response was read to its end, and offered <paramref name="offer"/>.</summary>
    public void Return(Upstream upstream, TunnelStream stream, AuthenticationOffer offer, string? key = null, TimeSpan idleLifetime = default)
    {
        // A service's login lasts as long as its connection. A stream that is only kept for a destination ages as a shared one does.
        var lifetime = key is null || offer == AuthenticationOffer.Step ? TimeSpan.MaxValue
            : idleLifetime < IdleStreams.MaxAge ? idleLifetime
            : IdleStreams.MaxAge;

        // A handshake whose connection has closed already is remembered: what would continue it must not go to another.
        if (!upstream.Idle.TryHold(stream, lifetime) && offer != AuthenticationOffer.Step)
            return;
        Entry? oldest = null;
        lock (_access)
        {
            if (_closed)
            {
                oldest = new Entry(upstream, stream, false, key);
            }
            else
            {
                _entries ??= [];
                if (_entries.Count == MaxCount)
                {
                    oldest = _entries[0];
                    _entries.RemoveAt(0);
                }

                _entries.Add(new Entry(upstream, stream, offer == AuthenticationOffer.Step, key));
            }
        }

        oldest?.Close();
    }

    /// <summary>The client's connection is over: closes all, and from now on whatever is returned.</summary>
    public void Dispose()
    {
        List<Entry>? entries;
        lock (_access)
        {
            _closed = true;
            entries = _entries;
            _entries = null;
        }

        foreach (var entry in entries ?? [])
            entry.Close();
    }

    // A request with credentials prefers a stream in mid-handshake. Other requests prefer any other stream.
    private bool TryTake(string endpointId, string? key, bool authenticates, bool oneAtATime, [NotNullWhen(true)] out Entry? entry)
    {
        lock (_access)
        {
            var found = -1;
            for (var i = (_entries?.Count ?? 0) - 1; i >= 0; i--)
            {
                var candidate = _entries![i];
                if (candidate.Upstream.EndpointId != endpointId || candidate.Key != key || (candidate.IsInHandshake && !authenticates && !oneAtATime))
                    continue;
                if (found < 0)
                    found = i;
                if (candidate.IsInHandshake == authenticates)
                {
                    found = i;
                    break;
                }
            }

            entry = found < 0 ? null : _entries![found];
            if (found >= 0)
                _entries!.RemoveAt(found);
        }

        return entry is not null;
    }

    private sealed record Entry(Upstream Upstream, TunnelStream Stream, bool IsInHandshake, string? Key)
    {
        public void Close()
        {
            if (Upstream.Idle.TryRelease(Stream, out _))
                Upstream.Idle.Finish(Stream);
        }
    }
}
