using System.Net;
using Pico.Core.Endpoints;
using Pico.Server.Auth;
using Pico.Server.Errors;
using Pico.Server.Observing;
using Pico.Server.Proxy.Access;
using Pico.Server.Proxy.Errors;
using Pico.Server.Proxy.Forwarded;
using Pico.Server.Proxy.Rewriting;
using Pico.Server.Proxy.Wire;
using Pico.Server.Upstreams;
using Pico.Server.Upstreams.Access;

namespace Pico.Server.Proxy.Requests;

/// <summary>The result of <see cref="RequestGate"/> for one request, admitted or refused. The lean path reuses it for all requests of a connection.</summary>
internal class AdmittedRequest(ClientContext context, ForwardedHop hop)
{
    private HeadRewrite? _rewrite; // made by the first request that needs one

    /// <summary>The facts of its connection.</summary>
    public ClientContext Context { get; set; } = context;

    /// <summary>The entry that its connection adds to the trail of proxies.</summary>
    public ForwardedHop Hop { get; set; } = hop;

    /// <summary>The result of verifying its token; neither valid nor refused if none is asked for, or if it is to be verified yet.</summary>
    public TokenResult Token { get; set; }

    /// <summary>The credential that is to be verified.</summary>
    public string Credential { get; set; } = "";

    /// <summary>The values of <c>Authorization</c> that are to be verified instead, if the request needs no token.</summary>
    public List<byte[]>? UnneededCredentials { get; set; }

    /// <summary>True if one of those is a token of Pico's; null until they are verified.</summary>
    public bool? HasUnneededToken { get; set; }

    /// <summary>The decision. Its policy holds for the whole request.</summary>
    public AdmissionVerdict Verdict { get; set; } = new(ProxyError.None, EndpointPolicy.None, null, null);

    /// <inheritdoc cref="AdmissionVerdict.Error"/>
    public ProxyError Error => Verdict.Error;

    /// <inheritdoc cref="AdmissionVerdict.Policy"/>
    public EndpointPolicy Policy => Verdict.Policy;

    /// <inheritdoc cref="AdmissionVerdict.Endpoint"/>
    public EndpointUpstreams? Endpoint => Verdict.Endpoint;

    /// <summary>The ID under which metrics and logs count it; empty for none.</summary>
    public string EndpointId => Endpoint?.EndpointId ?? Verdict.Offline?.Id ?? "";

    /// <summary>The counters of that endpoint.</summary>
    public EndpointTraffic? Traffic => Endpoint?.Traffic ?? Verdict.Offline?.Traffic;

    /// <summary>The details of a refusal, for the access log.</summary>
    public RefusalNote Note { get; set; }

    /// <summary>Its client, as a later rule judges it. It has the address if the policy needs it, or a later one may.</summary>
    public AdmittedClient Client { get; set; }

    /// <summary>True if it needs a <see cref="StreamWatch"/>. One without an end of its own always does, since its agent may narrow its access.</summary>
    public bool NeedsWatch { get; set; }

    /// <summary>The client that a trusted proxy names. Null if it names none, or if neither a limit nor the agent needs it.</summary>
    public IPAddress? ForwardedFor { get; set; }

    /// <summary>True if <c>Authorization</c> was for Pico, so that the service does not get it.</summary>
    public bool HidesAuthorization { get; set; }

    /// <summary>True if <c>Proxy-Authorization</c> was for the client proxy. Clients may repeat that login with every request.</summary>
    public bool HidesClientProxyLogin { get; set; }

    /// <inheritdoc cref="LoopCount.NeedsMember"/>
    public bool NeedsLoopMember { get; set; }

    /// <summary>The changes to the heads of this exchange; null if there can be none.</summary>
    public HeadRewrite? Rewrite { get; private set; }

    /// <summary>Pico's headers that have chosen the endpoint or admitted the client.</summary>
    public PicoVary? Vary { get; set; }

    /// <summary>True for a GET or HEAD whose response is for this client only (<see cref="PrivateCaching"/>).</summary>
    public bool IsProtected { get; set; }

    /// <summary>Forgets the last request's decision.</summary>
    public void Reset()
    {
        Token = default;
        HasUnneededToken = null;
        Note = default;
        Verdict = new(ProxyError.None, Policy, null, null);
    }

    /// <summary>Refuses it. It still counts for the endpoint that has admitted it, if one has.</summary>
    public void Refuse(ProxyError error, ProblemCase problem = ProblemCase.Usual) => Verdict = Verdict with { Error = error, Problem = problem };

    /// <summary>Sets <see cref="Rewrite"/>, once the request is admitted.</summary>
    public void BeginRewrite(RequestHead head)
    {
        Rewrite = HeadRewrite.IsNeeded(Endpoint!, Policy, Hop, Context.Pass) ? _rewrite ??= new() : null;
        if (Rewrite is null)
            return;
        var facts = RequestObservation.FactsOf(head, Hop, readsFields: Hop.IsTrusted) with { Client = Client.Address };
        Rewrite.Begin(Endpoint!, Policy, facts, isNextAction: Policy.Origin is not null && head.Has(HeadRewrite.NextAction), Context.Pass);
        if (Rewrite.Host is not null && !Hop.IsTrusted)
            Rewrite.ReadUntrustedHost(head.ListOf(KnownHeader.XForwardedHost), head.ListOf(KnownHeader.Forwarded));
    }
}
