namespace Pico.Tunnel.Streams;

/// <summary>How many of a stream's bytes the peer's service was given. A relay passes that on to the stream that the bytes came from.</summary>
internal struct DeliveryReport
{
    private TunnelStream? _source;

    /// <summary>What the peer has reported; null if it has not. The tunnel's gate guards it.</summary>
    public long? Bytes { get; private set; }

    /// <summary>Passes the report on to <paramref name="source"/>, now or when it comes. The caller does not hold <paramref name="gate"/>.</summary>
    public void PassTo(TunnelStream source, Lock gate)
    {
        long? reported;
        lock (gate)
            (_source, reported) = (source, Bytes);
        if (reported is { } bytes) // the service has closed already
            source.TellDelivered(bytes);
    }

    /// <summary>Records the peer's report. The caller does not hold <paramref name="gate"/>.</summary>
    public void Record(long bytes, Lock gate)
    {
        TunnelStream? source;
        lock (gate)
            (Bytes, source) = (bytes, _source);
        source?.TellDelivered(bytes);
    }
}
