using Pico.Server.Errors;

namespace Pico.Server.Proxy.Errors;

/// <summary>
/// What the runbook tells an operator of each <see cref="ProxyError"/>, beside what <see cref="ProblemTexts"/> tells the client.
/// The texts are Markdown, with links from docs/runbook.md. Only <c>make docs</c> reads them, so the native program does not hold them.
/// </summary>
internal static class ProblemRemedies
{
    /// <summary>Why the error happens, and what ends it.</summary>
    public static (string Cause, string Remedy) Of(ProxyError error) => error switch
    {
        ProxyError.MissingEndpoint => (
            "The request has no header `x-pico-endpoint`, and its `Host` names no endpoint either. That is so if the host is an IP address or has no dot. "
            + "With `proxy.base-domain`, the host must be exactly one label followed by that domain.",
            "Send the header, or a `Host` that begins with `ID.`. A load balancer must pass `Host` unchanged."),
        ProxyError.InvalidEndpoint => (
            "The name is not a valid DNS label, or the header `x-pico-endpoint` appears twice.",
            "Fix the client, or the proxy that repeats the header."),
        ProxyError.BadRequest => (
            "The request has ambiguous framing, control characters, a wrong target or a wrong HTTP version. "
            + "Or a load balancer sends the PROXY protocol while `proxy.proxy-protocol` is off.",
            "Run `pico log-level debug`, and find the reason in the server's log. Then fix the sender."),
        ProxyError.Unauthorized => (
            "The port or the endpoint's [`access`](endpoints.md#access) requires a token. "
            + "The client's token is missing or revoked, is signed with an unknown key, or has the wrong issuer or audience. "
            + "A ServiceAccount's token counts only at the door and at `forward`, and needs the audience in `proxy.client-audience`.",
            "Read `detail` in the body, or run [`pico token inspect`](security.md#tokens). "
            + "If the endpoint should need no token, as a webhook, list it in [`proxy.open-endpoints`](public-url.md#3-publish-the-ports)."),
        ProxyError.TokenExpired => (
            "The time in the token's claim `exp` has passed, or a clock is wrong.",
            "[Replace the token](security.md#a-token). "
            + "If it should still be valid, compare `date -u` on the issuer's machine and on the server."),
        ProxyError.EndpointNotPermitted => (
            "The token's claim `pico.endpoints` does not include this name, or the customer's record does not list the pod's ServiceAccount. "
            + "The answer is the same whether the endpoint exists or not.",
            "Correct the name, mint a token for it, or add the account to the record's `clients`."),
        ProxyError.AddressNotPermitted => (
            "The client is outside the networks of [`access`](endpoints.md#access), or the server sees the load balancer's address instead of the "
            + "client's.",
            "Find the address in the access log. If it is the client's, add its network to `access`. "
            + "If it is the balancer's, add it to `proxy.trusted-proxies`."),
        ProxyError.RequestTimeout => (
            "The request's headers took longer than `proxy.request-head-timeout` to arrive, or the body stalled for `proxy.idle-timeout`.",
            "Check the client, or raise the [time-out](endpoints.md#time-outs)."),
        ProxyError.BodyTooLarge => (
            "The body exceeds `proxy.max-request-body-size`.",
            "Send less, or raise the limit."),
        ProxyError.HeadTooLarge => (
            "The request line and headers are larger than `proxy.max-request-head-size`, or there are more than 256 headers. "
            + "Usually the cookies are too large.",
            "Send less, or raise the limit in Pico and the service."),
        ProxyError.ProtocolMismatch => (
            "A client sent an HTTP request to a `tcp://` endpoint, or `pico forward` connected to an HTTP endpoint without a token that names it in full. "
            + "Or a client of the door or of `pico forward` began TLS towards an HTTP endpoint.",
            "Use the matching client, or correct the [endpoint's address](endpoints.md#addresses). "
            + "Ask an HTTP endpoint for an `http://` URL, also if its service has TLS."),
        ProxyError.NoAvailableUpstreams => (
            "The name is misspelt, the agent [is not connected](#an-agent-is-not-connected), the endpoint [is refused](#an-endpoint-is-refused), or its "
            + "health check fails. A [private](records.md#private-endpoints) endpoint also gives this answer at the proxy port. "
            + "A ServiceAccount gets it if no agent has logged in with the customer's secret.",
            "Run `pico status endpoint ID`, which says when and why the endpoint went offline. "
            + "If the endpoint is private, use its Service, a ServiceAccount in the record's [`clients`](records.md#clients), or a token that names its ID "
            + "in full. `public: true` opens it to every client of the port. Add `--node` to the command to ask each node. "
            + "If only some of them know the endpoint, see [PicoClusterSplit](#picoclustersplit)."),
        ProxyError.UpstreamUnreachable => (
            "The agent cannot connect to the service. Or the service, agent or node dropped the connection before the response.",
            "Read the agent's log, and `curl` the service from its machine. Resend only requests that are safe to repeat. "
            + "If the service closes without an answer, it may need [`host=local`](endpoints.md#host-and-origin) or `https://`. "
            + "If it refuses the TLS handshake, it may need [`ciphers=legacy`](endpoints.md#settings)."),
        ProxyError.UpstreamProtocolError => (
            "The service speaks another protocol, its response has ambiguous framing, or its response's headers are larger than "
            + "`proxy.max-response-head-size`.",
            "If the protocol is wrong, begin the endpoint's address with `https://`, `h2c://`, `h2://` or `tcp://`. "
            + "Otherwise fix the service; the server's log shows the faulty line."),
        ProxyError.UpstreamTimeout => (
            "The connection to the service did not open within `proxy.connect-timeout` or the agent's `service-connect-timeout`. "
            + "Or the response did not begin within `proxy.response-head-timeout`. "
            + "If `detail` in the body mentions the line to the agent, the fault is in the tunnel's network, and not in the service.",
            "Call the service directly. If it needs longer, set [`response-timeout`](endpoints.md#time-outs)."),
        ProxyError.LoopDetected => (
            "The service leads back to Pico. The request has passed the same endpoint four times, or has passed sixteen endpoints in all.",
            "Correct the agent's address. A service that is a proxy must not forward to its own public name."),
        ProxyError.RateLimited => (
            "The request exceeds a [limit](sizing.md#limits) for one client, a limit on the rate of requests, `pico.rateLimit` in the agents' tokens, or a "
            + "[limit in the job's token](door.md#limit-a-job).",
            "Obey `Retry-After`, or raise the limit. If the event `limitReached` names your load balancer, set `proxy.trusted-proxies`."),
        ProxyError.Overloaded => (
            "A [limit](sizing.md#limits) is reached, [resources run out](sizing.md#when-resources-run-out), the node is draining, or the agent cannot "
            + "write its connection log.",
            "Check the log, `/events` and `/ready`. Add nodes or agents, or raise the limit."),
        ProxyError.DestinationForbidden => (
            "A client asked a [proxy endpoint](endpoints.md#proxy-endpoints) for a host and port that no agent's `allow` permits. "
            + "Or the name is unknown in the customer's network. The client cannot tell which. It does not count as an error of the endpoint.",
            "Ask the customer for the agent's log or connection log, which says which of the two it was. Only the customer can extend `allow`."),
        ProxyError.DestinationUnreachable => (
            "Every agent of a proxy endpoint has tried the destination. "
            + "It refused the connection or did not answer, there was no route to it, or the resolver failed. It counts as an error of the endpoint.",
            "Read the agent's log, which names the destination and the cause."),
        ProxyError.ClientGone => (
            "The client disconnected before the answer. Only logs and metrics show this code.",
            "If it is frequent, compare the client's time-out with [the service's latency](#picoendpointslow)."),
        _ => throw new ArgumentOutOfRangeException(nameof(error), error, null),
    };
}
