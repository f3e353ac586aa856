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
            "The request has no `x-pico-endpoint` header, and its `Host` is not `ID.DOMAIN` for a [base domain](security.md#published-hostnames), or is "
            + "listed in `own-hosts`.",
            "Send the header, or add the domain that the response names to `proxy.base-domain`. Configure your load balancer to preserve `Host`."),
        ProxyError.InvalidEndpoint => (
            "The ID is not a valid DNS label, or the `x-pico-endpoint` header appears twice with different values.",
            "Fix the client, or the proxy that repeats the header."),
        ProxyError.BadRequest => (
            "The request has ambiguous framing, control characters, or an invalid target or HTTP version. "
            + "This also happens if a load balancer sends the PROXY protocol while `proxy.proxy-protocol` is disabled. "
            + "An `Expect` header other than `100-continue` gets this code with the status 417, and request trailers for an HTTP/2 service with 501.",
            "Run `pico log-level debug` to log the reason, then fix the sender."),
        ProxyError.Unauthorized => (
            "The port or the endpoint's [`access`](endpoints.md#access-control) requires a token. The token is missing or revoked, "
            + "or has the wrong signing key, issuer or audience. "
            + "ServiceAccount tokens work only with forwarders and the HTTP proxy, and need the audience in `proxy.client-audience`.",
            "Read `detail` in the response, or run [`pico token inspect`](tokens.md#jwt-authentication). "
            + "To allow anonymous requests, such as webhooks, add the endpoint to [`proxy.open-endpoints`](publish.md#2-publish-the-proxy-port)."),
        ProxyError.TokenExpired => (
            "The token's `exp` claim is in the past, or a clock is wrong.",
            "[Replace the token](tokens.md#rotate-a-token). To check for clock skew, compare `date -u` on the issuer and the server."),
        ProxyError.EndpointNotPermitted => (
            "The token's `pico.endpoints` claim does not include this ID, or no PicoEndpoint, PicoCustomer or PicoWorkloadCluster lists the pod's "
            + "ServiceAccount for it. "
            + "Or a client without a token requested this endpoint at [another endpoint's hostname](security.md#published-hostnames). "
            + "The response does not reveal whether the endpoint exists.",
            "Correct the ID or the host, issue a token for it, or add the ServiceAccount to `clients`. "
            + "If the hostname stands for the servers themselves, add it to `own-hosts`."),
        ProxyError.AddressNotPermitted => (
            "The client is not in the [`access`](endpoints.md#access-control) IP allowlist, or the server sees the load balancer's address instead. "
            + "With `access=nobody`, every client gets this error. "
            + "So does a client with a [public address and no credential](security.md#without-a-credential), unless it sends HTTP to the proxy port.",
            "Find the address in the access log. Add client addresses to `access`, and load balancer addresses to `proxy.trusted-proxies`. "
            + "For a public address, require a token, or add it to the port's `allow-unauthenticated-from`."),
        ProxyError.RequestTimeout => (
            "The request's headers took longer than `proxy.request-head-timeout` to arrive, or the body stalled for `proxy.idle-timeout`.",
            "Check the client, or raise the [timeout](endpoints.md#timeouts)."),
        ProxyError.BodyTooLarge => (
            "The body exceeds `proxy.max-request-body-size`.",
            "Send a smaller body, or raise the limit."),
        ProxyError.HeadTooLarge => (
            "The request line and headers exceed `proxy.max-request-head-size`, or there are more than 256 headers. Large cookies are the usual cause.",
            "Send smaller headers, or raise the limit in both Pico and the service."),
        ProxyError.ProtocolMismatch => (
            "A client sent HTTP to a `tcp://` endpoint, or TLS to an HTTP endpoint through a forwarder or the SOCKS5 and HTTP proxy. "
            + "A forwarder also gets this error for an HTTP endpoint unless the forwarder's token lists the exact ID.",
            "Use a client for the endpoint's protocol, or correct the [endpoint's address](endpoints.md#addresses). "
            + "Request `http://` URLs from an HTTP endpoint, even if its service uses TLS."),
        ProxyError.NoAvailableUpstreams => (
            "The ID is misspelled, the health check fails, the pod is not ready, or the agent cannot [connect](#an-agent-is-not-connected) or "
            + "[register](#an-agent-cannot-register-an-endpoint). "
            + "A [private endpoint](manage-customers.md#private-endpoints) also returns this error on the proxy port. "
            + "A ServiceAccount reaches only the agents of the customer or workload cluster that lists it.",
            "Run `pico status endpoint ID` to see when and why the endpoint went offline. "
            + "Add `--node` to query each server, and see [PicoClusterSplit](#picoclustersplit) if they disagree. "
            + "To reach a private endpoint, use its Service, a ServiceAccount in [`clients`](manage-customers.md#grant-access-to-pods), or a token that lists "
            + "its exact ID. Setting `public: true` exposes the endpoint to all proxy port clients."),
        ProxyError.UpstreamUnreachable => (
            "The agent cannot connect to the service, often because of a [wrong port](teams.md#find-out-why-an-endpoint-is-offline) "
            + "or an untrusted certificate. "
            + "Alternatively, the service, agent or server dropped the connection before the response, "
            + "or a firewall blocks TCP on the gossip port.",
            "Read the agent's log, and `curl` the service from the agent's host. Retry only requests that are safe to repeat. "
            + "If the service disconnects without responding, try [`host=local`](endpoints.md#rewrite-the-host-and-origin-headers) or HTTPS. "
            + "If it rejects the TLS handshake, it may need [`ciphers=legacy`](endpoints.md#settings)."),
        ProxyError.UpstreamProtocolError => (
            "The service uses another protocol, its response has ambiguous framing, or its headers exceed `proxy.max-response-head-size`.",
            "Set the right scheme in the endpoint's address: `https://`, `h2c://`, `h2://` or `tcp://`. "
            + "Otherwise, find the invalid line in the server's log, and fix the service."),
        ProxyError.UpstreamTimeout => (
            "Connecting to the service exceeded `proxy.connect-timeout` or the agent's `service-connect-timeout`, or the response did not start within "
            + "`proxy.response-head-timeout`. If `detail` mentions the *link* to the agent, the problem is the tunnel's network, not the service.",
            "Call the service directly. If it needs more time, set [`response-timeout`](endpoints.md#timeouts)."),
        ProxyError.LoopDetected => (
            "The service routes back to Pico. The request passed through the same endpoint four times, or through sixteen endpoints in total.",
            "Correct the endpoint's address. If the service is a proxy, it must not forward to its own public hostname."),
        ProxyError.RateLimited => (
            "The request exceeds a [per-client or rate limit](sizing.md#limits), `pico.rateLimit` in the agents' tokens, or a [limit in the job's "
            + "token](many-customers.md#set-rate-and-connection-limits).",
            "Honor `Retry-After`, or raise the limit. If the `limitReached` event shows your load balancer, set `proxy.trusted-proxies`."),
        ProxyError.Overloaded => (
            "The server has reached a [limit](sizing.md#limits), is [out of resources](sizing.md#when-resources-run-out) or is draining, or the agent "
            + "cannot write its connection log.",
            "Check `/events`, `/ready` and the server's log, which quotes the agent's reason. For a limit, raise it or add servers or agents. "
            + "For the connection log, free the agent's disk, or restart the agent with a writable `connection-log`."),
        ProxyError.DestinationForbidden => (
            "No agent of the [proxy endpoint](endpoints.md#proxy-endpoints) allows this host and port, or the hostname does not resolve in the customer's "
            + "network. This does not count as an endpoint error.",
            "Ask the customer for the agent's log or connection log, which distinguishes the two cases. Only the customer can extend the `allow` list."),
        ProxyError.DestinationUnreachable => (
            "Every agent of the proxy endpoint failed to connect, because of a refused connection, a timeout, a missing route or a DNS failure. "
            + "This counts as an endpoint error.",
            "Find the destination and the cause in the agent's log."),
        ProxyError.ClientGone => (
            "The client disconnected before the response. This code appears only in logs and metrics.",
            "If this happens often, compare the client's timeout with [the service's latency](#picoendpointslow)."),
        _ => throw new ArgumentOutOfRangeException(nameof(error), error, null),
    };
}
