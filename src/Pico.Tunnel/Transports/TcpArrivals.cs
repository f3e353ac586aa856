namespace Pico.Tunnel.Transports;

/// <summary>What a connection has received from its peer, including what nobody has read yet.</summary>
/// <param name="Bytes">How many bytes have arrived.</param>
/// <param name="HasEnded">The peer has closed or reset the connection.</param>
/// <param name="SinceLastByte">How long ago the last byte arrived, at least.</param>
/// <param name="SinceLastSegment">How long ago the last segment arrived, such as the FIN, at least.</param>
public readonly record struct TcpArrivals(long Bytes, bool HasEnded, TimeSpan SinceLastByte = default, TimeSpan SinceLastSegment = default);
