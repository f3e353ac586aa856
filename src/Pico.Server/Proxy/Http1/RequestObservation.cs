using System.Net;
using System.Text;
using Pico.Server.Node;
using Pico.Server.Observing;
using Pico.Server.Observing.AccessLogs;
using Pico.Server.Proxy.Access;
using Pico.Server.Proxy.Forwarded;
using Pico.Server.Proxy.Ports;
using Pico.Server.Proxy.Wire;

namespace Pico.Server.Proxy.Http1;

/// <summary>Who sends a connection's requests.</summary>
/// <param name="Peer">The other end of the connection.</param>
/// <param name="Proxies">The trusted proxies, if the peer is one. Each request's headers then identify its client.</param>
/// <param name="Hop">What the connection adds to the trail of proxies.</param>
internal sealed record IntakeClient(IPAddress? Peer, TrustedNetworks? Proxies, ForwardedHop Hop)
{
    /// <summary>The port that names the client's endpoint; null on the proxy port.</summary>
    public PortOptions? Port { get; init; }

    /// <summary>What the connection has passed the door or <c>forward</c> with; null for any other.</summary>
    public DoorPass? Pass { get; init; }

    /// <summary>True if it has shown a verified client certificate at a dedicated port.</summary>
    public bool HasCertificate { get; init; }

    /// <summary>The endpoint that all of its requests go to; null if each names its own.</summary>
    public string? EndpointId => Pass?.EndpointId ?? Port?.EndpointId;
}

/// <summary>Shows a request's head, and its response's, to who watches it, while their bytes are there.</summary>
internal static class RequestObservation
{
    /// <summary>Starts observing a request. Finds the client address by the same rules as the forwarding headers.</summary>
    public static void Begin(RequestWatch watch, RequestHead request, ReadOnlySpan<byte> head, in RequestTarget target, ForwardedTrail trail, IntakeClient client)
    {
        var facts = FactsOf(request, head, target, client.Hop, readsFields: true);
        facts.Client = client.Proxies is { } proxies ? Fill(trail, request, head).FindClient(proxies) ?? client.Peer : client.Peer;
        watch.Begin(facts);
        if (watch.RequestHeaders is { IsEmpty: false } wanted)
            Keep(watch, wanted, isResponse: false, head, request.Fields);
    }

    /// <summary>What the request says of itself, but for its client; without <paramref name="readsFields"/> only its first line and Host.</summary>
    public static RequestFacts FactsOf(RequestHead request, ReadOnlySpan<byte> head, scoped in RequestTarget target, ForwardedHop hop, bool readsFields)
    {
        var facts = new RequestFacts
        {
            Method = request.MethodName(head),
            Target = target.Path,
            Host = target.IsAbsolute ? target.Authority : request.Host(head),
            Protocol = request.IsHttp10 ? "HTTP/1.0" : "HTTP/1.1",
            IsSecure = hop.IsSecure,
            IsFromTrustedProxy = hop.IsTrusted,
        };
        foreach (ref readonly var field in readsFields ? request.Fields : [])
        {
            if (field.Known is KnownHeader.Other or KnownHeader.Forwarded or KnownHeader.XForwardedHost or KnownHeader.XForwardedProto or KnownHeader.XForwardedOther)
                facts.Take(field.Name(head), field.Value(head));
        }

        return facts;
    }

    /// <summary>
    /// The addresses that access rules judge. Unless it <paramref name="readsNamed"/>, which allocates, a client that an untrusted sender names is in doubt.
    /// </summary>
    public static ClientOrigin OriginOf(RequestHead request, ReadOnlySpan<byte> head, ForwardedTrail trail, IntakeClient client, bool readsNamed)
    {
        if (client.Pass is { } pass)
            return new(client.Peer, pass.Named);
        var origin = new ClientOrigin(client.Proxies is { } proxies ? Fill(trail, request, head).FindClientSurely(proxies, client.Peer) : client.Peer);
        if (!readsNamed && client.Proxies is not null)
            return origin;
        foreach (ref readonly var field in request.Fields)
        {
            if (!NamesClient(field, head))
                continue;
            if (!readsNamed)
                return origin with { Named = ClientOrigin.InDoubt };
            origin = ForwardedClient.AddNamed(origin, field.Value(head), isForwarded: field.Known == KnownHeader.Forwarded, client.Proxies);
        }

        return origin;
    }

    /// <summary>The head of the final response came.</summary>
    public static void Answered(RequestWatch watch, in ResponseHead response, ReadOnlySpan<byte> head, ReadOnlySpan<HeaderField> fields)
    {
        watch.Answered(response.Status);
        if (watch.ResponseHeaders is { IsEmpty: false } wanted)
            Keep(watch, wanted, isResponse: true, head, fields);
    }

    private static bool NamesClient(in HeaderField field, ReadOnlySpan<byte> head) => field.Known switch
    {
        KnownHeader.Forwarded or KnownHeader.XForwardedFor => true,
        KnownHeader.XForwardedOther => Ascii.EqualsIgnoreCase(field.Name(head), ForwardedHeaderNames.RealIp),
        _ => false,
    };

    private static void Keep(RequestWatch watch, LoggedHeaders wanted, bool isResponse, ReadOnlySpan<byte> head, ReadOnlySpan<HeaderField> fields)
    {
        foreach (ref readonly var field in fields)
        {
            if (wanted.Find(field.Name(head)) is >= 0 and var header)
                watch.KeepHeader(header, isResponse, field.Value(head));
        }
    }

    private static ForwardedTrail Fill(ForwardedTrail trail, RequestHead request, ReadOnlySpan<byte> head)
    {
        trail.Reset();
        foreach (ref readonly var field in request.Fields)
        {
            if (field.Known is KnownHeader.Forwarded or KnownHeader.XForwardedFor)
                trail.TryTake(field.Name(head), field.Value(head));
        }

        return trail;
    }
}
