namespace Pico.IntegrationTests.Delivery;

/// <summary>Something that the test has done or seen.</summary>
internal abstract record DeliveryEvent
{
    /// <summary>When it was recorded. No two events have the same time, so this is also their order.</summary>
    public TimeSpan At { get; init; }
}

/// <summary>An event in the life of one request.</summary>
internal abstract record RequestEvent(int Number) : DeliveryEvent;

/// <summary>The client is about to send its request.</summary>
internal sealed record Began(PlannedRequest Request) : RequestEvent(Request.Number);

/// <summary>An HTTP/1.1 client has written a part of its request.</summary>
internal sealed record Wrote(int Number) : RequestEvent(Number);

/// <summary>The client has left without the whole answer.</summary>
internal sealed record Left(int Number, Departure How) : RequestEvent(Number);

/// <summary>The client's connection or stream has ended without the whole answer.</summary>
internal sealed record Failed(int Number, string Reason) : RequestEvent(Number);

/// <summary>The client has read an answer's head. <paramref name="Stamp"/> is the request that a service has meant; null if the answer is Pico's.</summary>
internal sealed record Answered(int Number, int Status, int? Stamp) : RequestEvent(Number);

/// <summary>The client has read a body that is not the one of its answer's head.</summary>
internal sealed record ReadOtherBody(int Number, string Body) : RequestEvent(Number);

/// <summary>A service has read the head of a copy.</summary>
internal sealed record Arrived(int Number, int Replica) : RequestEvent(Number);

/// <summary>An HTTP/1.1 service closes the connection of a copy, whose answer Pico may not have. To Pico, that looks like an idle close.</summary>
internal sealed record ClosedByService(int Number, int Replica) : RequestEvent(Number);

/// <summary>A program has answered a health check that was sent at <paramref name="AskedAt"/>. So it ran after that time.</summary>
internal sealed record Pulse(string Program, TimeSpan AskedAt) : DeliveryEvent
{
    /// <summary>What pulses call a server.</summary>
    public static string NameServer(int index) => $"server {index}";

    /// <summary>What pulses call a replica's agent.</summary>
    public static string NameAgent(int replica) => $"agent {replica}";
}

/// <summary>A fault is over. It had no effect before <paramref name="From"/>.</summary>
internal sealed record FaultEnded(FaultKind Kind, string Targets, TimeSpan From) : DeliveryEvent;

/// <summary>A replica's agent or services are about to start again. They have certainly been gone since <paramref name="From"/>.</summary>
internal sealed record OutageEnds(int Replica, bool IsOfAgent, TimeSpan From) : DeliveryEvent;
