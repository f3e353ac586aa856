using Pico.Server.Limits.Memory;
using Pico.Server.Limits.Sites;

namespace Pico.Server.Limits;

/// <summary>A request that was counted in (<see cref="RequestLimits.TryEnter"/>), or none. Not to be copied: whoever has it exits once.</summary>
internal struct RequestPermit
{
    private Load? _endpoint;
    private KeyedLoad? _client;
    private ConnectionUse? _use;
    private MemoryCharge _memory;
    private readonly bool _isRented;

    public RequestPermit(Load? endpoint, KeyedLoad? client, bool isRented) => (_endpoint, _client, _isRented) = (endpoint, client, isRented);

    /// <summary>The rented load of the job that it counts for too, if any.</summary>
    public KeyedLoad? Job { private get; set; }

    /// <summary>Until <see cref="Exit"/>, keeps the request's <paramref name="memory"/>, and marks its connection as busy. A shared one has no use.</summary>
    public void Occupy(ConnectionUse? use, string endpointId, MemoryCharge memory)
    {
        (_use, _memory) = (use, memory);
        use?.Begin(endpointId);
    }

    /// <summary>Counts the request out. Again, or without one, it does nothing.</summary>
    public void Exit()
    {
        _endpoint?.Exit();
        _client?.Requests.Exit();
        if (_isRented)
            _client?.Return();
        Job?.Requests.Exit();
        Job?.Return();
        _use?.End();
        _memory.Release();
        (_endpoint, _client, Job, _use) = (null, null, null, null);
    }
}
