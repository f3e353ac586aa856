using Pico.Tunnel.Http2;

namespace Pico.Server.Proxy.General.H2c;

/// <summary>
/// Sends requests on one connection to a service. .NET's client opens it on demand, renews it, and adds another at the service's limit of streams.
/// It cannot be told which of its connections to use, so each lane has a client of its own.
/// </summary>
internal sealed class H2cLane
{
    /// <summary>Creates a lane with the handler that <paramref name="createHandler"/> returns for it.</summary>
    public H2cLane(Func<H2cLane, HttpMessageHandler> createHandler) => Invoker = new(new RequestBodyHandler(createHandler(this)));

    /// <summary>Sends a request.</summary>
    public HttpMessageInvoker Invoker { get; }

    /// <summary>Its connections, which know the responses' windows.</summary>
    public BudgetedConnections Connections { get; } = new();

    /// <summary>The load of its newest connection; null before the first.</summary>
    public ConnectionLoad? Load { get; set; }

    /// <summary>True if the service may reject a new call for the sake of others.</summary>
    public bool MayReject => Connections.HasBacklog || Load?.HasRejected == true;

    /// <summary>Returns the load that a new call would meet.</summary>
    public int MeasureLoad() => Load?.Measure(Connections.HasBacklog) ?? 0;
}
