using Pico.Tunnel.Http2;

namespace Pico.Server.Proxy.General.H2c;

/// <summary>
/// Sends requests on one connection to a service. .NET's client opens it on demand, renews it, and adds another at the service's limit of streams.
/// It cannot be told which of its connections to use, so each lane has a client of its own.
/// </summary>
internal sealed class H2cLane
{
    private int _requests;
    private volatile string? _client; // of the first of these

    /// <summary>Creates a lane with the handler that <paramref name="createHandler"/> returns for it.</summary>
    public H2cLane(Func<H2cLane, HttpMessageHandler> createHandler) => Invoker = new(new RequestBodyHandler(createHandler(this)));

    /// <summary>Sends a request.</summary>
    public HttpMessageInvoker Invoker { get; }

    /// <summary>Its connections, which know the responses' windows.</summary>
    public BudgetedConnections Connections { get; } = new();

    /// <summary>The load of its newest connection; null before the first.</summary>
    public ConnectionLoad? Load { get; set; }

    /// <summary>True if the service may fail a new call for the sake of others, or let it wait until they end.</summary>
    public bool MayFailOrStarve => Connections.HasBacklog || Load?.HasRejected == true || Volatile.Read(ref _requests) > 0;

    /// <summary>Counts a call in. Paired with <see cref="End"/>.</summary>
    public void Begin(LaneCall call)
    {
        if (call.OccupiesLane && Interlocked.Increment(ref _requests) == 1)
            _client = call.Client;
    }

    /// <summary>Counts a call out.</summary>
    public void End(LaneCall call)
    {
        if (call.OccupiesLane)
            Interlocked.Decrement(ref _requests);
    }

    /// <summary>Returns its weight for a new <paramref name="call"/>. See <see cref="ClogRules.Weigh"/>.</summary>
    public int Weigh(LaneCall call) =>
        ClogRules.Weigh(Load?.Measure(Connections.HasBacklog) ?? 0, Volatile.Read(ref _requests), areOfAnotherClient: _client != call.Client);
}
