namespace Pico.Tunnel.Protocol;

/// <summary>Where the streams of a TCP endpoint lead, as its agent says in REGISTER. The value is the byte on the wire.</summary>
public enum EndpointReach : byte
{
    /// <summary>The agent does not say, as for HTTP. A server refuses such a TCP endpoint.</summary>
    Unknown = 0,

    /// <summary>To one service, whatever the destination in OPEN is.</summary>
    OneService = 1,

    /// <summary>To the destination in OPEN. Without one, the agent reads SOCKS5 or HTTP CONNECT from the stream.</summary>
    Destinations = 2,
}
