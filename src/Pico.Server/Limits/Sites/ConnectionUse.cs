using Pico.Tunnel;
using Pico.Tunnel.Streams;

namespace Pico.Server.Limits.Sites;

/// <summary>
/// The endpoint that an HTTP/1.1 or TCP connection is used for. The connection writes it, and only a server near a limit reads it.
/// Connections of HTTP/2 and of <c>forward</c> can serve several sites at once, and so count for none.
/// </summary>
internal sealed class ConnectionUse
{
    private volatile string? _endpointId;
    private volatile TunnelStream? _destination;
    private volatile bool _isBusy;
    private volatile int _readAhead; // zero unless the request is an upload

    /// <summary>The endpoint of its current or last request; null before the first.</summary>
    public string? LastEndpointId => _endpointId;

    /// <summary>The endpoint of its current request or TCP stream; null while it is idle.</summary>
    public string? EndpointId => _isBusy ? _endpointId : null;

    /// <summary>True once a request was refused because its site dominates. The connection then closes, so that another site can have it.</summary>
    public bool IsRefused { get; set; }

    /// <summary>The bytes that it may hold of an upload that has no stream of its own yet; otherwise zero.</summary>
    public int WaitingBytes => _destination is null ? _readAhead : 0;

    /// <summary>For how long its upload has had bytes that the tunnel does not take; zero if it has none.</summary>
    public TimeSpan StalledFor =>
        _readAhead > 0 && _destination is { } stream && stream.CountPending() > 0 ? stream.MeasureSendPause() : TimeSpan.Zero;

    /// <summary>Records that a request or TCP stream was admitted.</summary>
    public void Begin(string endpointId)
    {
        _endpointId = endpointId;
        _isBusy = true;
    }

    /// <summary>Records that the request has a body still to come, and asks for no upgrade.</summary>
    /// <param name="length">The body's length; null if it is not known.</param>
    public void BeginUpload(long? length) => _readAhead = (int)Math.Min(length ?? long.MaxValue, ProxyLimits.ReadAhead);

    /// <summary>Records the stream that takes the request's body.</summary>
    public void SendTo(TunnelStream? stream) => _destination = stream;

    /// <summary>Records that the request or TCP stream has ended.</summary>
    public void End()
    {
        _isBusy = false;
        _readAhead = 0;
        _destination = null;
    }
}
