using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Pico.Options.Endpoints;
using Pico.Server.Auth;
using Pico.Server.Errors;
using Pico.Server.Limits;
using Pico.Server.Node;
using Pico.Server.Observing;
using Pico.Server.Proxy.Access;
using Pico.Server.Proxy.Errors;
using Pico.Server.Proxy.Forwarded;
using Pico.Server.Proxy.Ports;
using Pico.Server.Proxy.Rewriting;
using Pico.Server.Proxy.Routing;
using Pico.Server.Upstreams;
using Pico.Server.Upstreams.Access;
using Pico.Server.Upstreams.Restarts;

namespace Pico.Server.Proxy.General;

/// <summary>What <see cref="Admission"/> says of a request that Kestrel has parsed.</summary>
/// <param name="Error">Why it is refused.</param>
/// <param name="Policy">The endpoint's policy at the decision. It holds for the whole request.</param>
/// <param name="Endpoint">Where it goes; null if there is none, or its token does not permit it.</param>
/// <param name="Token">What became of its token.</param>
/// <param name="Client">Its client. It has the address if the policy needs it, or a later one may.</param>
internal readonly record struct ContextAdmission(
    ProxyError Error, EndpointPolicy Policy, EndpointUpstreams? Endpoint = null, TokenResult Token = default, AdmittedClient Client = default)
{
    /// <summary>The endpoint, if the request is refused because that is offline.</summary>
    public OfflineEndpoint? Offline { get; init; }

    /// <summary>What it has passed the door or <c>forward</c> with; null if it has not.</summary>
    public DoorPass? Pass { get; init; }

    /// <summary>How a refusal is worded.</summary>
    public ProblemCase Problem { get; init; }

    /// <summary>What the access log says of a refusal.</summary>
    public RefusalNote Note { get; init; }

    /// <summary>Collects the facts and decides. It takes Pico's token off the headers, and adds this hop to those of a request that it admits.</summary>
    public static ValueTask<ContextAdmission> DecideAsync(HttpContext context, ClientAccess access, EndpointFinder endpoints)
    {
        var isWs = WsTargetReader.BeginRequest(context);
        return RequestDoubts.Has(context.Request) ? ValueTask.FromResult(new ContextAdmission(ProxyError.BadRequest, EndpointPolicy.None))
            : DoorRequest.Is(context, access) ? LogInAsync(context, access, endpoints)
            : isWs ? ValueTask.FromResult(DoorRequest.RefuseWs(context, access))
            : DecideAsync(context, access, endpoints, DoorRequest.MayAskForLogin(context, access), token: default);
    }

    /// <summary>Has the admitted request of <paramref name="context"/> aborted when its permission is withdrawn. Null if it cannot be.</summary>
    public StreamWatch? Watch(HttpContext context, OpenStreams streams)
    {
        if (!streams.NeedsWatch(Token.Token))
            return null;
        var watch = streams.Watch(_ => context.Abort());
        watch.Client = Client;
        context.Features.Set(watch);
        return watch;
    }

    /// <summary>Returns those of the headers <paramref name="sent"/> that have chosen the endpoint or admitted the client.</summary>
    public PicoVary? FindVary(HttpContext context, PicoVary sent)
    {
        // At the door, the header is part of a plain request's login.
        var mayChoose = Pass is null ? context.Features.Get<PortOptions>()?.EndpointId is null : Pass.IsPlainRequest;
        return PicoVary.Of(sent.HasEndpoint && mayChoose, sent.HasToken && Pass is null && Token.IsValid);
    }

    /// <summary>True for a GET or HEAD whose response is for this client only (<see cref="PrivateCaching"/>).</summary>
    public bool IsProtected(HttpRequest request) =>
        Admission.IsProtected(Token, Policy) && (HttpMethods.IsGet(request.Method) || HttpMethods.IsHead(request.Method));

    /// <summary>Tells that watch where the request goes. False if it must not be sent: its permission has ended, or its client has reset it.</summary>
    public static bool MayPass(HttpContext context, Upstream upstream) =>
        context.Features.Get<StreamWatch>()?.Follow(upstream) != false && !GeneralPath.IsUploadReset(context);

    /// <summary>The addresses that access rules judge.</summary>
    public static ClientOrigin OriginOf(HttpContext context) => context.Features.Get<DoorPass>() is { IsPlainRequest: false } pass
        ? new(context.Connection.RemoteIpAddress, pass.Named)
        : ForwardedClient.OriginOf(context, context.Features.Get<ConnectionClient>()?.Proxies);

    private static ValueTask<ContextAdmission> DecideAsync(
        HttpContext context, ClientAccess access, EndpointFinder endpoints, bool mayAskForLogin, TokenResult token, bool hasOtherAuthorization = false)
    {
        var (headers, port, pass) = (context.Request.Headers, context.Features.Get<PortOptions>(), context.Features.Get<DoorPass>());
        if (pass is not null)
        {
            token = access.Judge(pass);
            DoorRequest.HideLogin(headers);
        }

        var boundId = pass?.EndpointId ?? port?.EndpointId;
        var routingError = endpoints.Find(headers, boundId, out var name, out var endpoint);
        var policy = endpoint?.Policy ?? EndpointPolicy.None;
        var hops = endpoint is null ? default : RequestPassage.CountHops(headers, endpoint.EndpointId);
        var facts = access.FactsOf(port, name.Span, endpoint, policy, hops.IsLoop ? ProxyError.LoopDetected : routingError);
        facts.IsAtOtherHost = boundId is null && !name.IsEmpty && endpoints.NamesOther(headers.Host, name.Span);
        var isRoutedByHost = boundId is null && !headers.ContainsKey(EndpointResolver.HeaderName);
        facts.MayMeanOtherNetwork = isRoutedByHost && !endpoints.HasBaseDomain && OriginTarget.IsAbsolute(context);
        facts.IsPreflight = IsPreflight(context);
        (facts.Pass, facts.MayAskForLogin) = (pass, mayAskForLogin);
        facts.AnonymousRule = port is null ? null : access.FindAnonymousRule(port.Open, name.Span, ClientAccess.HasCertificate(context.Features));
        facts.Origin = facts.NeedsOrigin || access.Streams.IsEnabled ? OriginOf(context) : default;
        if (!token.IsJudged && Admission.NeedsToken(facts))
        {
            var verifying = access.AdmitAsync(context, needsToken: true, ClientAccess.TakesBasic(endpoint, policy), out hasOtherAuthorization);
            // If this thread was held up, a whole fetch of keys may lie behind a completed task.
            if (!verifying.IsCompletedSuccessfully || (endpoint is not null && !ReferenceEquals(endpoint.Policy, policy)))
                return DecideAgainAsync(context, access, endpoints, mayAskForLogin, verifying, hasOtherAuthorization);
            token = verifying.Result;
        }

        (facts.Token, facts.HasOtherAuthorization) = (token, hasOtherAuthorization);
        var verdict = Admission.Decide(facts, endpoints.Offline);
        access.Report(facts, verdict);
        headers.Remove(ClientCredential.HeaderName);
        if (verdict.Error == ProxyError.None && LoopCount.NeedsMember(hops.IsForwarded, policy))
            headers.Append(LoopCount.HeaderName, LoopCount.MemberOf(endpoint!.EndpointId));
        return ValueTask.FromResult(new ContextAdmission(verdict.Error, verdict.Policy, verdict.Endpoint, token, facts.Admitted)
        {
            Offline = verdict.Offline,
            Pass = pass,
            Problem = boundId is null && Admission.MayBeMisrouted(verdict) && HasOnlyPikoHeader(headers) ? ProblemCase.PikoHeader : verdict.Problem,
            Note = verdict.Error == ProxyError.None ? default : access.Explain(facts, verdict),
        });
    }

    // The endpoint and its rule can change while keys are fetched.
    private static async ValueTask<ContextAdmission> DecideAgainAsync(
        HttpContext context, ClientAccess access, EndpointFinder endpoints, bool mayAskForLogin, ValueTask<TokenResult> verifying, bool hasOtherAuthorization)
    {
        try
        {
            return await DecideAsync(context, access, endpoints, mayAskForLogin, await verifying, hasOtherAuthorization);
        }
        catch (OperationCanceledException)
        {
            return new(ProxyError.ClientGone, EndpointPolicy.None);
        }
    }

    private static async ValueTask<ContextAdmission> LogInAsync(HttpContext context, ClientAccess access, EndpointFinder endpoints)
    {
        try
        {
            return await DoorRequest.LogInAsync(context, access) ?? await DecideAsync(context, access, endpoints, mayAskForLogin: false, token: default);
        }
        catch (OperationCanceledException)
        {
            return new(ProxyError.ClientGone, EndpointPolicy.None);
        }
    }

    private static bool HasOnlyPikoHeader(IHeaderDictionary headers) =>
        headers.ContainsKey(Admission.PikoHeader) && !headers.ContainsKey(EndpointResolver.HeaderName);

    private static bool IsPreflight(HttpContext context) =>
        context.Request is { Method: "OPTIONS", Headers: { Origin.Count: > 0, AccessControlRequestMethod.Count: > 0, Upgrade.Count: 0 } }
        && context.Features.Get<IHttpRequestBodyDetectionFeature>()?.CanHaveBody != true;
}
