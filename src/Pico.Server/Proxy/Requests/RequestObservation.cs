using System.Text;
using Microsoft.AspNetCore.Http;
using Pico.Server.Observing;
using Pico.Server.Observing.AccessLogs;
using Pico.Server.Proxy.Errors;
using Pico.Server.Proxy.Forwarded;
using Pico.Server.Proxy.Wire;

namespace Pico.Server.Proxy.Requests;

/// <summary>Shows a request's head, and its response's, to who watches it, while their bytes are there.</summary>
internal static class RequestObservation
{
    /// <summary>Starts observing a request. Finds the client address by the same rules as the forwarding headers.</summary>
    public static void Begin(RequestWatch watch, RequestHead head, AdmittedRequest request)
    {
        var client = request.Context;
        var facts = FactsOf(head, request.Hop, readsFields: true);
        facts.Client = client.Proxies is { } proxies ? ForwardedClient.Find(head, proxies) ?? client.Peer : client.Peer;
        watch.Begin(facts);
        if (watch.RequestHeaders is { IsEmpty: false } wanted)
            Keep(watch, wanted, isResponse: false, head.Bytes, head.Fields);
    }

    /// <summary>Records who the client is, and why it was refused.</summary>
    public static void Decided(RequestWatch watch, AdmittedRequest request)
    {
        var (token, pass) = (request.Token, request.Context.Pass);
        var refusedLogin = request.Verdict.Problem == ProblemCase.RefusesLogin ? token.Holder : null;
        watch.Identify(token.Token ?? pass?.Token ?? refusedLogin, pass?.Destination);
        watch.Explain(request.Note);
    }

    /// <summary>What the request says of itself, but for its client; without <paramref name="readsFields"/> only its first line and Host.</summary>
    public static RequestFacts FactsOf(RequestHead head, ForwardedHop hop, bool readsFields)
    {
        var facts = new RequestFacts
        {
            Method = head.MethodName,
            Target = head.OriginTarget,
            Host = head.Host,
            Protocol = head.Protocol,
            IsSecure = hop.IsSecure,
            IsFromTrustedProxy = hop.IsTrusted,
        };
        var bytes = head.Bytes;
        foreach (ref readonly var field in readsFields ? head.Fields : [])
            facts.Take(field.Name(bytes), field.Value(bytes));
        return facts;
    }

    /// <summary>The head of the final response came.</summary>
    public static void Answered(RequestWatch watch, in ResponseHead response, ReadOnlySpan<byte> head, ReadOnlySpan<HeaderField> fields)
    {
        watch.Answered(response.Status);
        if (watch.ResponseHeaders is { IsEmpty: false } wanted)
            Keep(watch, wanted, isResponse: true, head, fields);
    }

    /// <summary>The same for a head that Kestrel is to send.</summary>
    public static void Answered(RequestWatch? watch, HttpResponse response)
    {
        watch?.Answered(response.StatusCode);
        if (watch?.ResponseHeaders is not { IsEmpty: false } wanted)
            return;
        foreach (var (name, values) in response.Headers)
        {
            if (wanted.Find(Encoding.Latin1.GetBytes(name)) is not (>= 0 and var header))
                continue;
            foreach (var value in values)
                watch.KeepHeader(header, isResponse: true, Encoding.Latin1.GetBytes(value ?? ""));
        }
    }

    private static void Keep(RequestWatch watch, LoggedHeaders wanted, bool isResponse, ReadOnlySpan<byte> head, ReadOnlySpan<HeaderField> fields)
    {
        foreach (ref readonly var field in fields)
        {
            if (wanted.Find(field.Name(head)) is >= 0 and var header)
                watch.KeepHeader(header, isResponse, field.Value(head));
        }
    }
}
