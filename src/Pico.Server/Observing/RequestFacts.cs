using System.Net;

namespace Pico.Server.Observing;

/// <summary>The request data for traces and the access log, sliced or derived from the request head.</summary>
internal ref struct RequestFacts
{
    /// <summary>As it was received.</summary>
    public ReadOnlySpan<byte> Method;

    /// <summary>Path and query, as they were received.</summary>
    public ReadOnlySpan<byte> Target;

    public ReadOnlySpan<byte> Host;

    public ReadOnlySpan<byte> UserAgent;

    /// <summary>The value of <c>x-request-id</c>.</summary>
    public ReadOnlySpan<byte> RequestId;

    /// <summary>The value of <c>traceparent</c>; empty if there is none, or more than one.</summary>
    public ReadOnlySpan<byte> TraceParent;

    /// <summary>The value of <c>tracestate</c>, the first one.</summary>
    public ReadOnlySpan<byte> TraceState;

    /// <summary>How often <c>traceparent</c> came.</summary>
    public int TraceParents;

    /// <summary><c>HTTP/1.1</c> …</summary>
    public string Protocol;

    /// <summary>The client's connection is encrypted.</summary>
    public bool IsSecure;

    /// <summary>The peer is a trusted proxy, whose word on the client's scheme and host counts.</summary>
    public bool IsFromTrustedProxy;

    /// <summary>What such a proxy says in <c>X-Forwarded-Proto</c>, <c>-Host</c> and <c>-Port</c>, and in <c>Forwarded</c>.</summary>
    public ReadOnlySpan<byte> ForwardedProto, ForwardedHost, ForwardedPort, Forwarded;

    /// <summary>The client: as trusted proxies name it, else the peer.</summary>
    public IPAddress? Client;

    /// <summary>Keeps a request header if it is relevant.</summary>
    public void Take(ReadOnlySpan<byte> name, ReadOnlySpan<byte> value)
    {
        switch (name.Length)
        {
            case 9 when IsFromTrustedProxy && Forwarded.IsEmpty && System.Text.Ascii.EqualsIgnoreCase(name, "forwarded"u8):
                Forwarded = value;
                break;
            case 10 when System.Text.Ascii.EqualsIgnoreCase(name, "user-agent"u8):
                UserAgent = value;
                break;
            case 10 when TraceState.IsEmpty && System.Text.Ascii.EqualsIgnoreCase(name, "tracestate"u8):
                TraceState = value;
                break;
            case 11 when System.Text.Ascii.EqualsIgnoreCase(name, "traceparent"u8):
                TraceParent = ++TraceParents == 1 ? value : default;
                break;
            case 12 when System.Text.Ascii.EqualsIgnoreCase(name, "x-request-id"u8):
                RequestId = value;
                break;
            case 16 when IsFromTrustedProxy && ForwardedHost.IsEmpty && System.Text.Ascii.EqualsIgnoreCase(name, "x-forwarded-host"u8):
                ForwardedHost = value;
                break;
            case 16 when IsFromTrustedProxy && ForwardedPort.IsEmpty && System.Text.Ascii.EqualsIgnoreCase(name, "x-forwarded-port"u8):
                ForwardedPort = value;
                break;
            case 17 when IsFromTrustedProxy && ForwardedProto.IsEmpty && System.Text.Ascii.EqualsIgnoreCase(name, "x-forwarded-proto"u8):
                ForwardedProto = value;
                break;
        }
    }
}
