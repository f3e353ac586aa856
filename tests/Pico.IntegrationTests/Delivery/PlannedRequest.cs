namespace Pico.IntegrationTests.Delivery;

/// <summary>One numbered request: what its client sends, and what its service does with it.</summary>
/// <param name="Number">Its path, which the service writes into the answer.</param>
/// <param name="Method">Its method.</param>
/// <param name="Server">The index of the server that the client connects to.</param>
/// <param name="Endpoint">Where it goes.</param>
internal sealed record PlannedRequest(int Number, string Method, int Server, Endpoint Endpoint)
{
    /// <summary>The patience of a client that wants its answer. It outlasts every fault.</summary>
    public static readonly TimeSpan FullPatience = TimeSpan.FromSeconds(15);

    /// <summary>How long the plan waits before it sends this request.</summary>
    public TimeSpan Gap { get; init; }

    /// <summary>True if the client speaks HTTP/2.</summary>
    public bool IsHttp2 { get; init; }

    /// <summary>True if an HTTP/1.1 client takes none of the connections that earlier requests have left open.</summary>
    public bool HasNewConnection { get; init; }

    /// <summary>True if its target has a query.</summary>
    public bool HasQuery { get; init; }

    /// <summary>Its body; null if it has none.</summary>
    public PlannedBody? Body { get; init; }

    /// <summary>How long the client waits for the whole answer.</summary>
    public TimeSpan Patience { get; init; } = FullPatience;

    /// <summary>How the client leaves when its patience is over.</summary>
    public Departure Departure { get; init; } = Departure.Reset;

    /// <summary>What the service does.</summary>
    public Reaction Reaction { get; init; }

    /// <summary>The time that the service takes, if its reaction has a pause.</summary>
    public TimeSpan ServiceDelay { get; init; }

    /// <summary>True for GET, HEAD and OPTIONS.</summary>
    public bool IsRead() => Method is "GET" or "HEAD" or "OPTIONS";

    /// <summary>True if it may change something at the service.</summary>
    public bool IsWrite() => !IsRead() && Method != "TRACE";

    /// <summary>True if doing it twice is the same as doing it once (RFC 9110 9.2.2).</summary>
    public bool IsIdempotent() => !IsWrite() || Method is "PUT" or "DELETE";

    /// <summary>Its path and query.</summary>
    public string FormatTarget() => HasQuery ? $"/{Number}?a=1" : $"/{Number}";

    /// <summary>The text of its body, which no other request has.</summary>
    public string FormatBody()
    {
        if (Body is null)
            return "";
        var text = $"body-of-{Number}-".PadRight(Body.Size, 'x');
        return Body.LooksLikeRequest ? $"GET /embedded HTTP/1.1\r\nHost: localhost\r\nX-Filler: {text}\r\n\r\n" : text;
    }
}

/// <summary>A request's body.</summary>
/// <param name="Size">About how many bytes it has.</param>
/// <param name="Timing">When the client sends it.</param>
/// <param name="IsChunked">The client does not announce its length.</param>
/// <param name="HasExpect">The head has <c>Expect: 100-continue</c>.</param>
/// <param name="LooksLikeRequest">A service that takes it for the next request finds a whole head in it.</param>
internal sealed record PlannedBody(int Size, BodyTiming Timing, bool IsChunked = false, bool HasExpect = false, bool LooksLikeRequest = false)
{
    /// <summary>The pause of <see cref="BodyTiming.AfterHead"/>.</summary>
    public static readonly TimeSpan Delay = TimeSpan.FromMilliseconds(60);

    /// <summary>How long a client waits for 100 (Continue) before it sends the body anyway.</summary>
    public static readonly TimeSpan ContinueTimeout = TimeSpan.FromSeconds(3);
}

/// <summary>An endpoint. The first replica serves all endpoints, and the second serves those that have two.</summary>
/// <param name="Id">Its ID.</param>
/// <param name="Replicas">How many agents serve it.</param>
/// <param name="IsHttp2">Its service speaks HTTP/2.</param>
internal sealed record Endpoint(string Id, int Replicas, bool IsHttp2)
{
    /// <summary>One endpoint of each kind.</summary>
    public static IReadOnlyList<Endpoint> All { get; } = [new("one", 1, false), new("two", 2, false), new("one-h2", 1, true), new("two-h2", 2, true)];

    /// <summary>The host name by which clients choose it.</summary>
    public string Host => $"{Id}.localhost";

    public override string ToString() => Id;
}

/// <summary>When a client sends its body.</summary>
internal enum BodyTiming
{
    WithHead,
    AfterHead,
    AfterContinue,
}

/// <summary>How a client leaves.</summary>
public enum Departure
{
    /// <summary>It resets its connection.</summary>
    Reset,

    /// <summary>An HTTP/1.1 client closes its connection.</summary>
    Fin,

    /// <summary>An HTTP/1.1 client sends its FIN with the request, and goes on reading.</summary>
    HalfClose,

    /// <summary>An HTTP/2 client resets its stream, and keeps the connection.</summary>
    Cancel,
}

/// <summary>What a service does with a request.</summary>
internal enum Reaction
{
    /// <summary>It reads the body, and answers.</summary>
    Answer,

    /// <summary>It pauses before it answers.</summary>
    AnswerLate,

    /// <summary>It pauses between its answer's head and body.</summary>
    AnswerInParts,

    /// <summary>It answers first, and then reads the body.</summary>
    AnswerEarly,

    /// <summary>It answers, and closes without reading the body.</summary>
    AnswerEarlyAndClose,

    /// <summary>It waits for the body without sending 100 (Continue).</summary>
    IgnoreExpect,

    /// <summary>It answers 413 and keeps the connection. After <c>Expect</c> it awaits no body, as Netty does.</summary>
    Refuse,

    /// <summary>It answers 413 and keeps the connection. It awaits the body even after <c>Expect</c>.</summary>
    RefuseAndRead,

    /// <summary>It answers, and closes the idle connection a moment later.</summary>
    CloseWhenIdle,

    /// <summary>It does not answer the first copy, as if that had crossed the close of an idle connection.</summary>
    CloseInstead,
}
