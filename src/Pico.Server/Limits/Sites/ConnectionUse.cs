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
    private volatile bool _isUpload;

    /// <summary>The endpoint of its current or last request; null before the first.</summary>
    public string? LastEndpointId => _endpointId;

    /// <summary>The endpoint of its current request or TCP stream; null while it is idle.</summary>
    public string? EndpointId => _isBusy ? _endpointId : null;

    /// <summary>True once a request was refused because its site dominates. The connection then closes, so that another site can have it.</summary>
    public bool IsRefused { get; set; }

    /// <summary>True while an upload has no stream of its own yet. Its connection may hold <see cref="ProxyLimits.ReadAhead"/> meanwhile.</summary>
    public bool AwaitsStream => _isUpload && _destination is null;

    /// <summary>For how long its upload has had bytes that the tunnel does not take; zero if it has none.</summary>
    public TimeSpan StalledFor => _isUpload && _destination is { } stream && stream.CountPending() > 0 ? stream.MeasureSendPause() : TimeSpan.Zero;

    /// <summary>Records that a request or TCP stream was admitted.</summary>
    public void Begin(string endpointId)
    {
        _endpointId = endpointId;
        _isBusy = true;
    }

    /// <summary>Records that the request has a body still to come, and asks for no upgrade.</summary>
    public void BeginUpload() => _isUpload = true;

    /// <summary>Records the stream that takes the request's body.</summary>
    public void SendTo(TunnelStream? stream) => _destination = stream;

    /// <summary>Records that the request or TCP stream has ended.</summary>
    public void End()
    {
        _isBusy = false;
        _isUpload = false;
        _destination = null;
    }
}
