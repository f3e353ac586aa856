using System.Text;
using Pico.Core.Endpoints;
using Pico.Server.Auth;
using Pico.Server.Errors;
using Pico.Server.Node;
using Pico.Server.Proxy.Access;
using Pico.Server.Proxy.Errors;
using Pico.Server.Proxy.Forwarded;
using Pico.Server.Proxy.Rewriting;
using Pico.Server.Proxy.Routing;
using Pico.Server.Proxy.Wire;
using Pico.Server.Upstreams;
using Pico.Server.Upstreams.Access;
using Pico.Tunnel.Protocol;
using HttpMethod = Microsoft.AspNetCore.Server.Kestrel.Core.Internal.Http.HttpMethod;

namespace Pico.Server.Proxy.Requests;

/// <summary>
/// Collects the <see cref="AdmissionFacts"/> of every client: of HTTP requests on both paths, of TCP connections, and of resumes. A request takes these steps:
/// <code>
///   head ─1▶ endpoint ─2▶ facts of connection and head ─3▶ credential ─4▶ Admission.Decide ─5▶ what changes in the heads
/// </code>
/// It never waits, and allocates nothing for an ordinary request.
/// </summary>
internal sealed class RequestGate(ClientAccess access, EndpointFinder endpoints)
{
    /// <summary>The port's keys and limits.</summary>
    public ClientAccess Access => access;

    /// <summary>
    /// Admits or refuses <paramref name="request"/>. False if the caller must await <see cref="VerifyAsync"/>, and call again:
    /// the endpoint and its rule can change while keys are fetched.
    /// </summary>
    /// <param name="head">The request's head, with a valid target.</param>
    /// <param name="request">Has the client, and gets the result.</param>
    /// <param name="isObserved">A refusal is to be explained to the access log, which allocates.</param>
    public bool TryDecide(RequestHead head, AdmittedRequest request, bool isObserved)
    {
        var client = request.Context;
        var routingError = endpoints.Find(head, client.EndpointId, out var name, out var endpoint); // 1
        var hops = endpoint is null ? default : LoopCount.Of(head, endpoint.EndpointId);
        var policy = endpoint?.Policy ?? EndpointPolicy.None;
        var facts = FactsOf(client, name.Span, endpoint, policy, hops.IsLoop ? ProxyError.LoopDetected : routingError); // 2
        AddFactsOf(head, client, ref facts);
        if (!TryAddToken(head, request, ref facts)) // 3
            return false;

        request.NeedsWatch = head.IsLong || access.Streams.NeedsWatch(request.Token.Token);
        if (request.NeedsWatch && !facts.NeedsOrigin)
            facts.Origin = OriginOf(head, client, isEvaluated: false); // for a later rule
        request.Verdict = Admission.Decide(facts, endpoints.Offline); // 4
        request.Client = facts.Admitted;
        if (request.Error != ProxyError.None)
            ReportRefusal(head, request, facts, isObserved);
        else if (head.Framing.Length > access.Limits.MaxBodySize)
            request.Refuse(ProxyError.BodyTooLarge);
        else if (head.Expectation == Expectation.Unsupported && !head.IsOverHere())
            request.Refuse(ProxyError.BadRequest, ProblemCase.UnsupportedExpectation);
        else if (head.AnnouncesTrailers && facts.Protocol == EndpointProtocol.H2C)
            request.Refuse(ProxyError.BadRequest, ProblemCase.RequestTrailers);
        else if (TryHideUnneededToken(head, request))
            Prepare(head, request, hops); // 5
        else
            return false;
        return true;
    }

    /// <summary>Verifies the credential that <see cref="TryDecide"/> could not judge. <paramref name="cancellationToken"/> ends a wait for keys.</summary>
    public async ValueTask VerifyAsync(AdmittedRequest request, CancellationToken cancellationToken)
    {
        if (request.UnneededCredentials is { } values)
        {
            request.UnneededCredentials = null;
            request.HasUnneededToken = await access.OwnTokens.VerifyAsync(values);
        }
        else
        {
            request.Token = await access.VerifyAsync(request.Credential, cancellationToken);
        }
    }

    /// <summary>Decides for a client that asks for a TCP stream to <paramref name="endpointId"/>.</summary>
    public AdmissionVerdict Decide(ClientContext client, AdmittedClient caller, string endpointId, out AdmissionFacts facts)
    {
        var routingError = endpoints.Find(endpointId, isAtOwnPort: client.Entrance == TcpEntrance.OwnPort, out var endpoint);
        var name = routingError == ProxyError.InvalidEndpoint ? "" : endpointId;
        facts = FactsOf(client, caller, name, endpoint, endpoint?.Policy ?? EndpointPolicy.None, routingError);
        var verdict = Admission.Decide(facts, endpoints.Offline);
        return verdict.Problem == ProblemCase.OtherHost ? verdict with { Host = client.Host!.FindOtherHost(endpointId) } : verdict;
    }

    /// <summary>The facts of a client that asks for a TCP stream, or resumes one. Its token and addresses are those of <paramref name="caller"/>.</summary>
    public AdmissionFacts FactsOf(
        ClientContext client, AdmittedClient caller, string endpointId, EndpointUpstreams? endpoint, EndpointPolicy policy, ProxyError routingError)
    {
        var facts = FactsOf(client, endpointId, endpoint, policy, routingError);
        facts.IsAtOtherHost = endpointId.Length > 0 && client.Host?.NamesOther(endpointId) == true;
        facts.Origin = caller.Origin;
        facts.Token = caller.Token is { } token ? TokenResult.Valid(token) : default;
        return facts;
    }

    /// <summary>True for a plain request with a login for the client proxy. Every HTTP/2 request counts as having an absolute URL.</summary>
    public bool IsClientProxyRequest(RequestHead head, in ClientContext client)
    {
        var hasUrl = head.IsAbsolute || head.IsHttp2;
        return hasUrl && access.HasClientProxy(client) && head.HasClientProxyLogin();
    }

    /// <inheritdoc cref="AdmissionFacts.MayAskForLogin"/>
    public bool MayAskForLogin(RequestHead head, in ClientContext client)
    {
        var isProxyRequest = head.IsAbsolute && head.IsHttp11 && !head.HasPicoField();
        return isProxyRequest && access.IsEnabled && access.HasClientProxy(client);
    }

    private static bool IsRoutedByHost(RequestHead head, in ClientContext client) => client.EndpointId is null && !head.Has(KnownHeader.PicoEndpoint);

    // Reading the clients that an untrusted sender names allocates. So they stay unread, unless a rule judges them now, or the request may last.
    private static ClientOrigin OriginOf(RequestHead head, in ClientContext client, bool isEvaluated)
    {
        var readsNamed = isEvaluated || head.IsLong || head.IsCopy;
        return client.InnerOrigin ?? ForwardedClient.OriginOf(head, client.Peer, client.Proxies, readsNamed);
    }

    private AdmissionFacts FactsOf(
        scoped in ClientContext client, ReadOnlySpan<char> name, EndpointUpstreams? endpoint, EndpointPolicy policy, ProxyError routingError)
    {
        // HTTP at the proxy port, and the passthrough port, exist only to publish endpoints.
        var isPublished = client is { Entrance: null, Port: null } or { Entrance: TcpEntrance.Passthrough };
        return new()
        {
            PortNeedsToken = client.Entrance switch
            {
                null => client.Port?.Tokens ?? access.AsksClientsOf(name),
                TcpEntrance.Forward or TcpEntrance.ClientProxy => access.AsksClientsOf(name),
                // These clients cannot send a token. With proxy.auth, their ports exist only if the operator has exempted them from tokens.
                _ => false,
            },
            PortHasKeys = access.IsEnabled,
            PortAllowsPreflights = access.AllowsPreflights,
            AnonymousRule = isPublished ? null : access.FindAnonymousRule(client.Port is { Open: true }, name, client.HasCertificate),
            IsAtOwnPort = client.Entrance is null ? client.Port is not null : client.Entrance == TcpEntrance.OwnPort,
            IsTcp = client.Entrance is not null,
            Name = name,
            RoutingError = routingError,
            Protocol = endpoint?.Protocol ?? default,
            Endpoint = endpoint,
            Policy = policy,
        };
    }

    private void AddFactsOf(RequestHead head, in ClientContext client, ref AdmissionFacts facts)
    {
        var isRoutedByHeader = client.EndpointId is null && head.Has(KnownHeader.PicoEndpoint);
        facts.IsAtOtherHost = isRoutedByHeader && !facts.Name.IsEmpty && endpoints.Hosts.NamesOther(head.Host, facts.Name);
        facts.LacksBaseDomain = facts.RoutingError == ProxyError.MissingEndpoint && endpoints.Hosts.CouldNameEndpoint(head.Host);
        facts.IsPreflight = head.IsPreflight();
        facts.MayAskForLogin = MayAskForLogin(head, client);
        if (facts.LacksBaseDomain)
            facts.PortNeedsToken = facts.MayAskForLogin; // no token would help, but a proxy login names an endpoint
        facts.Pass = client.Pass;
        if (facts.NeedsOrigin)
            facts.Origin = OriginOf(head, client, facts.JudgesOrigin);
    }

    /// <summary>Judges the client's token, if one is needed. False if it is to be verified first.</summary>
    private bool TryAddToken(RequestHead head, AdmittedRequest request, ref AdmissionFacts facts)
    {
        request.HidesAuthorization = false;
        if (facts.Pass is { } pass)
            request.Token = access.Authorize(pass);
        else if (request.Token.IsJudged || Admission.NeedsToken(facts))
        {
            var credential = ClientCredential.Of(head);
            request.HidesAuthorization = credential.IsInAuthorization;
            facts.HasOtherAuthorization = credential.IsOtherAuthorization;
            if (!request.Token.IsJudged && !TryAuthorize(credential, request, ClientAccess.TakesBasic(facts.Endpoint, facts.Policy)))
                return false;
        }

        facts.Token = request.Token;
        return true;
    }

    private bool TryAuthorize(ClientCredential credential, AdmittedRequest request, bool takesBasic)
    {
        if (takesBasic)
            credential.TakePassword();
        var isEvaluated = access.TryAuthorize(credential, out var token);
        request.Token = token;
        if (!isEvaluated)
            request.Credential = Encoding.Latin1.GetString(credential.Value);
        return isEvaluated;
    }

    /// <summary>Keeps Pico's token from a service that needs none. False if it is to be verified first.</summary>
    private bool TryHideUnneededToken(RequestHead head, AdmittedRequest request)
    {
        // After a proxy login, the judged token is the login's. Beside x-pico-authorization, the client means Authorization for the service.
        var isUnjudged = access.IsEnabled && (request.Context.Pass is not null || !request.Token.IsJudged);
        if (!isUnjudged || !head.Has(KnownHeader.Authorization) || head.Has(KnownHeader.PicoAuthorization))
            return true;
        var hasToken = request.HasUnneededToken ?? access.OwnTokens.Find(head);
        request.HidesAuthorization = hasToken == true;
        if (hasToken is null)
            request.UnneededCredentials = OwnTokens.CopyValues(head);
        return hasToken is not null;
    }

    private void ReportRefusal(RequestHead head, AdmittedRequest request, in AdmissionFacts facts, bool isObserved)
    {
        if (request.Verdict.Problem is ProblemCase.OtherHost or ProblemCase.NoBaseDomain)
            request.Verdict = request.Verdict with { Host = EndpointResolver.Normalize(head.Host) };
        access.Report(facts, request.Verdict);
        if (isObserved)
            request.Note = access.Explain(facts, request.Verdict);
        if (IsRoutedByHost(head, request.Context) && Admission.MayBeMisrouted(request.Verdict) && head.Has(Admission.PikoHeader))
            request.Refuse(request.Error, ProblemCase.PikoHeader);
    }

    private void Prepare(RequestHead head, AdmittedRequest request, in LoopCount hops)
    {
        var client = request.Context;
        // At the client proxy, the endpoint's header is part of a plain request's login.
        var mayChoose = client.EndpointId is null || client.Pass is { IsPlainRequest: true };
        var hasOwnToken = client.Pass is null && request.Token.IsValid && head.Has(KnownHeader.PicoAuthorization);
        request.Vary = PicoVary.Of(mayChoose && head.Has(KnownHeader.PicoEndpoint), hasOwnToken);
        request.IsProtected = head.Method is HttpMethod.Get or HttpMethod.Head && Admission.IsProtected(request.Token, request.Policy);
        request.HidesClientProxyLogin = client.Pass is not null && head.HasClientProxyLogin();
        request.NeedsLoopMember = LoopCount.NeedsMember(hops.IsForwarded, request.Policy);
        var isCallerSent = head.IsLong || client.Pass is { IsPlainRequest: true }; // to the agent, with a stream of its own
        var proxies = isCallerSent ? client.Proxies : access.Limits.ProxiesToAsk(client.Connection);
        request.ForwardedFor = proxies is null ? null : ForwardedClient.Find(head, proxies);
        request.BeginRewrite(head);
    }
}
