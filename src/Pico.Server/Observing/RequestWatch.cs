using System.Diagnostics;
using System.Net;
using System.Text;
using Pico.Server.Auth;
using Pico.Server.Errors;
using Pico.Server.Observing.AccessLogs;
using Pico.Server.Observing.Tracing;
using Pico.Server.Upstreams;

namespace Pico.Server.Observing;

/// <summary>
/// Records one request at a time for tracing and the access log:
/// <code>
///   Begin ─▶ { BeginUpstream ─▶ Connected ─▶ EndUpstream } for each try ─▶ End
///                                  └▶ Answered: the response head has arrived
/// </code>
/// If neither is on, Begin is never called and every other method does nothing. Only <see cref="AddIn"/> and <see cref="AddOut"/> may run
/// concurrently.
/// </summary>
internal sealed class RequestWatch(RequestObserver observer)
{
    private static readonly string[] Methods = ["GET", "HEAD", "POST", "PUT", "DELETE", "CONNECT", "OPTIONS", "TRACE", "PATCH", "QUERY"];

    private AccessEntry? _entry;
    private Activity? _span;
    private Activity? _upstream;
    private RequestedUrl? _url;
    private UnrecordedTrace? _unrecorded;
    private bool _hasParent;
    private int _tries;

    /// <summary>True from <see cref="Begin"/> to <see cref="End"/>.</summary>
    public bool HasBegun { get; private set; }

    /// <summary>True if tracing or the access log is on.</summary>
    public bool IsWanted => observer.IsOn;

    /// <summary>True if the service gets a new <c>traceparent</c> instead of the client's.</summary>
    public bool ReplacesParent => _span is not null || _unrecorded is not null;

    /// <summary>True for client headers to drop: a replaced <c>traceparent</c>, and a <c>tracestate</c> without a valid parent.</summary>
    public bool Replaces(ReadOnlySpan<byte> name) => ReplacesParent && name.Length switch
    {
        11 => Ascii.EqualsIgnoreCase(name, "traceparent"u8),
        10 => !_hasParent && Ascii.EqualsIgnoreCase(name, "tracestate"u8),
        _ => false,
    };

    /// <summary>The request headers to log; null if the access log is off.</summary>
    public LoggedHeaders? RequestHeaders => _entry is null ? null : observer.Log.RequestHeaders;

    /// <summary>The response headers to log; null if the access log is off.</summary>
    public LoggedHeaders? ResponseHeaders => _entry is null ? null : observer.Log.ResponseHeaders;

    /// <summary>The parent context sent to the service, normally the upstream span.</summary>
    public ActivityContext Context => (_upstream ?? _span)?.Context ?? _unrecorded?.ToContext() ?? default;

    /// <summary>Starts recording a request whose head has been read.</summary>
    public void Begin(in RequestFacts facts)
    {
        BeginEntry();
        if (_entry is { } entry)
        {
            entry.Method = entry.Keep(facts.Method);
            entry.Target = entry.Keep(facts.Target, AccessEntry.MaxTarget);
            entry.Host = entry.Keep(facts.Host);
            entry.UserAgent = entry.Keep(facts.UserAgent);
            entry.RequestId = entry.Keep(facts.RequestId);
            entry.Protocol = facts.Protocol;
            entry.Client = facts.Client;
        }

        if (observer.Tracer.IsEnabled)
            BeginSpan(facts);
        if (_entry is null)
            return;
        if (ReplacesParent)
        {
            Span<byte> parent = stackalloc byte[TraceParent.Length];
            WriteParent(parent);
            _entry.TraceId = _entry.Keep(TraceParent.TraceId(parent));
        }
        else if (TraceParent.IsValid(facts.TraceParent))
        {
            _entry.TraceId = _entry.Keep(TraceParent.TraceId(facts.TraceParent));
        }
    }

    /// <summary>Starts recording a malformed request or a non-HTTP connection.</summary>
    public void BeginOther(string protocol, IPAddress? client)
    {
        BeginEntry();
        if (_entry is null)
            return;
        _entry.Protocol = protocol;
        _entry.Client = client;
    }

    /// <summary>Records whose token the client has shown, and the <paramref name="destination"/> that it has asked a proxy for.</summary>
    public void Identify(VerifiedToken? token, string? destination = null)
    {
        if (_entry is null)
            return;
        _entry.Subject = token?.Subject ?? "";
        _entry.Destination = destination ?? "";
    }

    /// <summary>Records that the connection is a leg of the session with <paramref name="number"/>.</summary>
    public void IdentifySession(ulong number) => _entry?.Session = $"{number:x16}";

    /// <summary>Records why the client is refused.</summary>
    public void Explain(RefusalNote note)
    {
        _entry?.EndpointId = note.EndpointId ?? "";
        Explain(note.Cause);
    }

    /// <summary>Records that a decision of Pico's has caused the error that <see cref="End"/> will get. The first cause counts.</summary>
    public void Explain(EndCause cause)
    {
        if (_entry is { Cause: EndCause.None })
            _entry.Cause = cause;
    }

    /// <summary>Starts a span for a non-HTTP connection.</summary>
    public void BeginConnectionSpan(string endpointId, string name, IPAddress? client)
    {
        _span = observer.Tracer.IsEnabled && observer.Tracer.MayRecord(default) ? observer.Tracer.Start(name, ActivityKind.Server, default) : null;
        if (_span is not { IsAllDataRequested: true })
            return;
        _span.SetTag("network.transport", "tcp");
        _span.SetTag("pico.endpoint", endpointId);
        _span.SetTag("client.address", client?.ToString());
    }

    /// <summary>Keeps a header for the log. <paramref name="header"/> is an index into <see cref="RequestHeaders"/> or <see cref="ResponseHeaders"/>.</summary>
    public void KeepHeader(int header, bool isResponse, ReadOnlySpan<byte> value) => _entry?.KeepHeader(header, isResponse, value);

    /// <summary>Starts an attempt to get a stream. Returns the trace context to send with it.</summary>
    public ActivityContext BeginUpstream(string endpointId)
    {
        _tries++;
        if (_span is not { IsAllDataRequested: true } span)
            return default;
        if (_upstream is not null)
            EndUpstream(ProxyError.UpstreamUnreachable);
        _upstream = observer.Tracer.Start(span.DisplayName, ActivityKind.Client, span.Context);
        if (_upstream is { IsAllDataRequested: true })
        {
            _upstream.SetTag("pico.endpoint", endpointId);
            _url?.TagClient(_upstream);
            foreach (var name in (string[])["http.request.method", "http.request.method_original"])
            {
                if (span.GetTagItem(name) is { } method)
                    _upstream.SetTag(name, method);
            }

            if (_tries > 1)
                _upstream.SetTag("http.request.resend_count", _tries - 1);
        }

        return Context;
    }

    /// <summary>Records the upstream that provided the stream.</summary>
    public void Connected(Upstream upstream, bool isReused)
    {
        if (!HasBegun)
            return;
        if (_entry is not null)
        {
            _entry.Upstream = upstream;
            _entry.ConnectedAt = observer.Time.GetTimestamp();
        }

        Tracer.TagUpstream(_upstream, upstream);
        if (isReused)
            _upstream?.SetTag("pico.upstream.reused", true);
    }

    /// <summary>Writes the service's <c>traceparent</c> to <paramref name="target"/>, which has <see cref="TraceParent.Length"/> bytes.</summary>
    public void WriteParent(Span<byte> target)
    {
        if (_unrecorded is { } trace)
            trace.Write(target);
        else
            TraceParent.Write(target, Context);
    }

    /// <summary>Records the arrival of the response head.</summary>
    public void Answered(int status)
    {
        if (!HasBegun)
            return;
        if (_entry is { HeadAt: 0 })
            _entry.HeadAt = observer.Time.GetTimestamp();
        _upstream?.SetTag("http.response.status_code", status);
        if (status >= 400 && _upstream is not null)
            Tracer.Fail(_upstream, StatusText(status));
    }

    /// <summary>Counts body or stream bytes received from the client.</summary>
    public void AddIn(long bytes)
    {
        if (_entry is not null)
            _entry.BytesIn += bytes;
    }

    /// <summary>Counts body or stream bytes sent to the client.</summary>
    public void AddOut(long bytes)
    {
        if (_entry is not null)
            _entry.BytesOut += bytes;
    }

    /// <summary>Ends the current attempt.</summary>
    public void EndUpstream(ProxyError error)
    {
        if (_upstream is null)
            return;
        observer.Tracer.End(_upstream, error);
        _upstream = null;
    }

    /// <summary>Makes a recorded span current, so that metrics recorded before <see cref="End"/> get its trace as an exemplar.</summary>
    public void Measure()
    {
        if (_span is { Recorded: true })
            Activity.Current = _span;
    }

    /// <summary>Ends the request. <paramref name="status"/> is 0 if there was no response.</summary>
    public void End(string endpointId, int status, ProxyError error, bool isUpgraded = false)
    {
        if (!HasBegun)
            return;
        EndUpstream(error);
        EndSpan(endpointId, status, error);
        if (_entry is { } entry)
        {
            if (error is ProxyError.ClientGone or ProxyError.UpstreamUnreachable && observer.HasNodeStopped)
                Explain(EndCause.NodeStopped);
            if (endpointId.Length > 0)
                entry.EndpointId = endpointId;
            entry.Status = status;
            entry.Error = error;
            entry.IsUpgraded = isUpgraded;
            entry.Tries = _tries;
            entry.EndedAt = observer.Time.GetTimestamp();
            _entry = null;
            observer.Log.Submit(entry);
        }

        HasBegun = false;
    }

    private void BeginEntry()
    {
        Abandon();
        HasBegun = true;
        _tries = 0;
        if (!observer.Log.IsEnabled)
            return;
        _entry = observer.Log.Rent();
        _entry.Time = observer.Time.GetUtcNow();
        _entry.StartedAt = observer.Time.GetTimestamp();
    }

    /// <summary>Discards the current request without reporting it, as when another watch takes it over.</summary>
    public void Abandon()
    {
        if (_entry is not null)
            observer.Log.Return(_entry);
        _entry = null;
        _span = _upstream = null;
        _url = null;
        _unrecorded = null;
        HasBegun = false;
    }

    private void BeginSpan(in RequestFacts facts)
    {
        _hasParent = TraceParent.TryParse(facts.TraceParent, facts.TraceState, out var parent);
        if (!observer.Tracer.MayRecord(parent))
        {
            // The client's traceparent passes through unchanged.
            if (!_hasParent)
                _unrecorded = UnrecordedTrace.Create();
            return;
        }

        var method = MethodName(facts.Method);
        _span = observer.Tracer.Start(method ?? "HTTP", ActivityKind.Server, parent);
        if (_span is { IsAllDataRequested: true })
            Tag(_span, _url = new RequestedUrl(facts), facts, method);
    }

    private static void Tag(Activity span, RequestedUrl url, in RequestFacts facts, string? method)
    {
        span.SetTag("http.request.method", method ?? "_OTHER");
        if (method is null)
            span.SetTag("http.request.method_original", Text(facts.Method));
        url.TagServer(span);
        if (facts.Client is not null)
            span.SetTag("client.address", facts.Client.ToString());
        if (!facts.UserAgent.IsEmpty)
            span.SetTag("user_agent.original", Text(facts.UserAgent));
        span.SetTag("network.protocol.version", facts.Protocol is ['H', 'T', 'T', 'P', '/', .. var version] ? version : facts.Protocol);
    }

    private void EndSpan(string endpointId, int status, ProxyError error)
    {
        if (_span is not { } span)
            return;
        _span = null;
        if (span.IsAllDataRequested)
        {
            if (endpointId.Length > 0)
                span.SetTag("pico.endpoint", endpointId);
            if (status != 0)
                span.SetTag("http.response.status_code", status);
            if (error != ProxyError.None)
                span.SetTag("pico.error", ProxyErrors.Code(error));
            // A client error does not fail a server span (OpenTelemetry, HTTP spans).
            if (status >= 500 || error is not ProxyError.None && (status is 0 or < 400 or 499))
                Tracer.Fail(span, error == ProxyError.None ? StatusText(status) : ProxyErrors.Code(error));
        }

        observer.Tracer.End(span);
    }

    private static string StatusText(int status) => status.ToString(System.Globalization.CultureInfo.InvariantCulture);

    private static string Text(ReadOnlySpan<byte> bytes) => Encoding.Latin1.GetString(bytes.Length > AccessEntry.MaxTarget ? bytes[..AccessEntry.MaxTarget] : bytes);

    /// <summary>The method, if it is a known one.</summary>
    private static string? MethodName(ReadOnlySpan<byte> method)
    {
        foreach (var known in Methods)
        {
            if (Ascii.Equals(method, known))
                return known;
        }

        return null;
    }
}
