namespace Pico.Server.Limits.Memory;

/// <summary>A reservation that a client has taken from the <see cref="MemoryLedger"/>, or none. Not to be copied: whoever has it releases it once.</summary>
internal struct MemoryCharge(MemoryLedger ledger, long cost)
{
    private MemoryLedger? _ledger = ledger;
    private Load? _endpoint;
    private long _ofEndpoint;

    /// <summary>What it takes of the plan's reservations.</summary>
    public readonly long Cost => _ledger is null ? 0 : cost;

    /// <summary>Counts it for an <paramref name="endpoint"/> until it is released, with the cost of the connection that it keeps busy.</summary>
    public void CountFor(Load endpoint, long ofConnection)
    {
        (_endpoint, _ofEndpoint) = (endpoint, cost + ofConnection);
        endpoint.AddMemory(_ofEndpoint);
    }

    /// <summary>Gives the reservation back. Again, or without one, it does nothing.</summary>
    public void Release()
    {
        _ledger?.Return(cost);
        _endpoint?.AddMemory(-_ofEndpoint);
        (_ledger, _endpoint) = (null, null);
    }
}
