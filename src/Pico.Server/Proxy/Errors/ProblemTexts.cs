using Pico.Server.Errors;
using Pico.Server.Proxy.Wire;

namespace Pico.Server.Proxy.Errors;

/// <summary>The user-facing texts for each <see cref="ProxyError"/>.</summary>
internal static class ProblemTexts
{
    /// <summary>Title and detail of an error in one of its cases.</summary>
    public static (string Title, string Detail) Of(ProxyError error, ProblemCase problem) => problem switch
    {
        ProblemCase.Unanswered => (
            "The service closed the connection without an answer",
            "The agent reached the service, but the connection ended before an answer began. The service may have refused Host or Origin (give the endpoint "
            + "?host=local), may speak TLS (begin its address with https://), or it or its agent has stopped. The request may be sent again if it is safe to repeat."),
        ProblemCase.WithoutTls => ("The port speaks TLS", "The request came as plain HTTP, but this port speaks TLS. Use https:// or wss://."),
        ProblemCase.MissesDoor => (
            "The request cannot pass the door",
            "This port is a proxy only if the server has proxy.auth. It then takes SOCKS5, plain requests for http:// and ws:// URLs, and CONNECT as a "
            + "connection's first request. For an https:// or wss:// URL, make the client send CONNECT."),
        ProblemCase.AsksForLogin => (
            "The door needs a login",
            "Log in with the endpoint's ID as the user, and a token that names this ID in full as the password. The server's log says why a login is refused."),
        ProblemCase.PasswordReplaced => (
            "Another Authorization is in the password's place",
            "If the program's pages send an Authorization of their own, as Jupyter's do, it replaces the password that the browser sends for access=basic. "
            + "Let the program log in by a cookie, or send Pico's token in 'x-pico-authorization'."),
        ProblemCase.OldAgents => (
            "The agents are too old for the door",
            "The endpoint's agents, or the nodes that hold their tunnels, are older than 0.3.0. Upgrade them."),
        ProblemCase.LargeHead => (
            "The response's head is too large",
            "The service's status line and headers are larger than proxy.max-response-head-size allows. Raise that option on the server, "
            + "or let the service send fewer headers."),
        ProblemCase.LateLine => (
            "The agent did not answer in time",
            "The line to the agent is interrupted, silent or overloaded. The service may be well. pico status tunnels shows the line."),
        _ => (Title(error), Detail(error)),
    };

    /// <summary>A short name of the problem, the same for every occurrence (RFC 9457 3.1.3).</summary>
    public static string Title(ProxyError error) => error switch
    {
        ProxyError.MissingEndpoint => "The request names no endpoint",
        ProxyError.InvalidEndpoint => "The endpoint's name is malformed",
        ProxyError.BadRequest => "The request is malformed",
        ProxyError.Unauthorized => "A token is needed",
        ProxyError.TokenExpired => "The token has expired",
        ProxyError.EndpointNotPermitted => "The token does not permit the endpoint",
        ProxyError.AddressNotPermitted => "The endpoint does not permit the client's address",
        ProxyError.RequestTimeout => "The request did not arrive in time",
        ProxyError.BodyTooLarge => "The request's body is too large",
        ProxyError.HeadTooLarge => "The request's head is too large",
        ProxyError.ProtocolMismatch => "The endpoint speaks another protocol",
        ProxyError.NoAvailableUpstreams => "Nobody listens on the endpoint",
        ProxyError.UpstreamUnreachable => "The service could not be reached",
        ProxyError.UpstreamProtocolError => "The service's answer is not valid HTTP",
        ProxyError.UpstreamTimeout => "The service did not answer in time",
        ProxyError.LoopDetected => "The request goes round in a loop",
        ProxyError.RateLimited => "Too many requests",
        ProxyError.Overloaded => "The node is overloaded or about to stop",
        ProxyError.DestinationForbidden => "The destination is not allowed",
        ProxyError.DestinationUnreachable => "The destination could not be reached",
        ProxyError.ClientGone => "The client went away",
        _ => throw new ArgumentOutOfRangeException(nameof(error), error, null),
    };

    /// <summary>What happened and what to do.</summary>
    public static string Detail(ProxyError error) => error switch
    {
        ProxyError.MissingEndpoint =>
            "There is no x-pico-endpoint header, and the first label of Host is no endpoint (Host is missing, an address, has no dot, or is "
            + "not one label before the configured base domain). Send 'x-pico-endpoint: <endpoint>' or a Host such as <endpoint>.example.com.",
        ProxyError.InvalidEndpoint =>
            $"An endpoint is {Pico.Tunnel.Protocol.EndpointId.Rule}. Correct the x-pico-endpoint header (given once) or the first label of Host.",
        ProxyError.BadRequest =>
            "The request does not follow HTTP (RFC 9112, RFC 9113), so it was not passed on. Correct the client.",
        ProxyError.Unauthorized =>
            "The request has no token that is accepted here. Send 'Authorization: Bearer <JWT>', or 'x-pico-authorization' with the same.",
        ProxyError.TokenExpired =>
            "The token has expired. Get another one and send the request again.",
        ProxyError.EndpointNotPermitted =>
            "The token is good, but its claim pico.endpoints does not name this endpoint. Correct the endpoint's name, or get a token for it.",
        ProxyError.AddressNotPermitted =>
            "The endpoint's setting 'access' names networks, and the client is in none of them. Behind a load balancer the server needs proxy.trusted-proxies to know the client.",
        ProxyError.RequestTimeout =>
            "The request's head or body stood still for longer than allowed. Send it again, faster.",
        ProxyError.BodyTooLarge =>
            "The body is larger than proxy.max-request-body-size allows. Send less.",
        ProxyError.HeadTooLarge =>
            $"The request line and the headers are larger than proxy.max-request-head-size allows, or there are more than {HeaderList.MaxFields} headers. "
            + "Send fewer or shorter headers (cookies, for instance), or raise that option on the server.",
        ProxyError.ProtocolMismatch =>
            "HTTP was sent to an endpoint whose service does not speak it, or a byte stream to one that speaks HTTP. Use 'pico forward' for TCP "
            + "endpoints, or register the endpoint with the protocol that its service speaks.",
        ProxyError.NoAvailableUpstreams =>
            "No agent has registered the endpoint, or every one is failing just now. Check the endpoint's name and that its agent runs and is connected. "
            + "A customer's private endpoint gets this answer too: use its Service, or set public: true.",
        ProxyError.UpstreamUnreachable =>
            "The agent could not connect to the service, or the connection broke before the answer began. Check that the service runs on the "
            + "address that the agent forwards to. The request may be sent again if it is safe to repeat.",
        ProxyError.UpstreamProtocolError =>
            "The service sent something that is not a valid HTTP response. Check that the endpoint's protocol is the one that the service speaks.",
        ProxyError.UpstreamTimeout =>
            "The service accepted no connection within proxy.connect-timeout, or sent no response head within proxy.response-head-timeout. Check that it runs, "
            + "can be reached from its agent and answers, or give the endpoint a longer response-timeout.",
        ProxyError.LoopDetected =>
            "The endpoint's service has sent the request back to the endpoint, again and again. Check the address that the agent forwards to: it must be the service's own, "
            + "not the proxy port of Pico or of something that leads there.",
        ProxyError.RateLimited =>
            "The client, its token, or all clients of the endpoint together sent more requests than allowed, or have too many open. "
            + "Wait as long as Retry-After says, "
            + "then send the request again.",
        ProxyError.Overloaded =>
            "A limit on streams or connections is reached, or the node is draining. Send the request again after a moment.",
        ProxyError.DestinationForbidden =>
            "The list 'allow' of the proxy endpoint does not have this host and port, or the name is unknown in the agent's network. "
            + "The agent's log says which.",
        ProxyError.DestinationUnreachable =>
            "No agent of the proxy endpoint could connect to the host and port that a client asked for. Other destinations may work. "
            + "The agent's log names the destination and the cause.",
        ProxyError.ClientGone =>
            "The client closed its connection before the answer.",
        _ => throw new ArgumentOutOfRangeException(nameof(error), error, null),
    };
}
