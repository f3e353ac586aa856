using System.Net.Http.Headers;
using System.Text;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Net.Http.Headers;
using Pico.Server.Observing;
using Pico.Server.Proxy.Forwarded;
using Pico.Server.Proxy.Requests;
using Pico.Server.Proxy.Wire;
using Pico.Tunnel.Http2;

namespace Pico.Server.Proxy.General.H2c;

/// <summary>The head of a request to an HTTP/2 service, as changes to the headers that YARP copies. It serves every try.</summary>
internal sealed class H2cHead : IForwardedSink
{
    private const int UsualChanges = 8;

    private static readonly UriCreationOptions RawTarget = new() { DangerousDisablePathAndQueryCanonicalization = true };

    private readonly List<(string Name, string? Value)> _changes = new(UsualChanges); // no value: remove the client's lines
    private readonly string _target;
    private readonly string? _host;
    private readonly List<string>? _repeated; // the names that have several values

    /// <summary>Finds the changes for an admitted <paramref name="request"/>.</summary>
    public H2cHead(HttpContext context, KestrelHead copy, AdmittedRequest request, ForwardedTrail trail, RequestWatch? watch)
    {
        var head = copy.Head;
        _target = head.IsAbsolute ? Encoding.Latin1.GetString(head.OriginTarget) : context.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget;
        _host = request.Rewrite?.Host ?? (head.IsAbsolute ? Encoding.Latin1.GetString(head.Host) : (string?)context.Request.Headers.Host);
        var filter = new HeaderFilter(head, request, trail, watch, isHttp2Service: true);
        for (var i = 0; i < head.Fields.Length; i++)
        {
            if (!filter.Passes(head.Fields[i], out var replacement))
                _changes.Add((copy.Names[i], null));
            if (replacement is not null)
                _changes.Add((copy.Names[i], replacement));
            if (i > 0 && copy.Names[i] == copy.Names[i - 1])
                (_repeated ??= []).Add(copy.Names[i]);
        }

        if (request.NeedsLoopMember)
            _changes.Add((LoopCount.HeaderName, LoopCount.MemberOf(request.Endpoint!.EndpointId)));
        if (request.NeedsLoopMember && head.Has(KnownHeader.CdnLoop))
            (_repeated ??= []).Add(LoopCount.HeaderName);
        trail.Enumerate(this, head.Host, request.Rewrite is { ForwardsOnlyAddress: true });
        if (head.TakesTrailers)
            _changes.Add((HeaderNames.TE, "trailers"));
    }

    /// <summary>Changes <paramref name="request"/>, which has the client's headers.</summary>
    public void Apply(HttpRequestMessage request, string destinationPrefix)
    {
        // YARP would decode and normalize the path.
        request.RequestUri = new Uri(destinationPrefix + (_target.StartsWith('/') ? Http2PathEncoding.ToAscii(_target) : "/"), RawTarget);
        request.Headers.Host = _host;
        foreach (var (name, value) in _changes)
        {
            if (value is null)
                FindHeaders(request, name)?.Remove(name);
        }

        foreach (var (name, value) in _changes)
        {
            if (value is not null)
                request.Headers.TryAddWithoutValidation(name, value);
        }

        if (_repeated is null)
            return;
        foreach (var name in _repeated)
            KeepApart(FindHeaders(request, name), name);
    }

    /// <inheritdoc/>
    void IForwardedSink.Add(ForwardedHeader header, ReadOnlySpan<byte> taken, ReadOnlySpan<byte> ours)
    {
        var separator = taken.IsEmpty || ours.IsEmpty ? "" : ", ";
        _changes.Add((ForwardedHeaderNames.Name(header), Encoding.Latin1.GetString(taken) + separator + Encoding.Latin1.GetString(ours)));
    }

    // .NET keeps fields about the content, such as Content-Language, apart, and throws if it is asked for them in the wrong place.
    private static HttpHeaders? FindHeaders(HttpRequestMessage request, string name)
    {
        if (request.Headers.NonValidated.Contains(name))
            return request.Headers;
        return request.Content?.Headers is { } content && content.NonValidated.Contains(name) ? content : null;
    }

    // .NET's client would join the values with commas, at which gRPC services do not split them.
    private static void KeepApart(HttpHeaders? headers, string name)
    {
        if (headers?.NonValidated[name] is not { Count: > 1 } values)
            return;
        var joined = string.Join(BudgetedConnections.ValueSeparator, values);
        headers.Remove(name);
        headers.TryAddWithoutValidation(name, joined);
    }
}
