using Pico.Tunnel.Http2;

namespace Pico.Server.Proxy.General.H2c;

/// <summary>
/// Sends requests on one connection to a service. .NET's client opens it on demand, renews it, and adds another at the service's limit of streams.
/// It cannot be told which of its connections to use, so each lane has a client of its own.
/// </summary>
internal sealed class H2cLane
{
    private int _requests;

    /// <summary>Creates a lane with the handler that <paramref name="createHandler"/> returns for it.</summary>
    public H2cLane(Func<H2cLane, HttpMessageHandler> createHandler) => Invoker = new(new RequestBodyHandler(createHandler(this)));

    /// <summary>Sends a request.</summary>
    public HttpMessageInvoker Invoker { get; }

    /// <summary>Its connections, which know the responses' windows.</summary>
    public BudgetedConnections Connections { get; } = new();

    /// <summary>The load of its newest connection; null before the first.</summary>
    public ConnectionLoad? Load { get; set; }

    /// <summary>True if the service may reject a new call for the sake of others, or let it wait until they end.</summary>
    public bool MayReject => Connections.HasBacklog || Load?.HasRejected == true || Crowding > 0;

    private int Crowding => ClogRules.Crowding(Volatile.Read(ref _requests));

    /// <summary>Counts a request that may hold one of the service's threads. Paired with <see cref="EndRequest"/>.</summary>
    public void BeginRequest() => Interlocked.Increment(ref _requests);

    /// <summary>That request has ended.</summary>
    public void EndRequest() => Interlocked.Decrement(ref _requests);

    /// <summary>Returns the load that a new call would meet.</summary>
    public int MeasureLoad() => Crowding + (Load?.Measure(Connections.HasBacklog) ?? 0);
}
