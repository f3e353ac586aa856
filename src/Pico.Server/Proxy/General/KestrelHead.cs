using System.Text;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.ObjectPool;
using Microsoft.Net.Http.Headers;
using Pico.Server.Proxy.Http1;
using Pico.Server.Proxy.Requests;
using Pico.Server.Proxy.Wire;
using HttpMethod = Microsoft.AspNetCore.Server.Kestrel.Core.Internal.Http.HttpMethod;
using HttpVersion = Microsoft.AspNetCore.Server.Kestrel.Core.Internal.Http.HttpVersion;

namespace Pico.Server.Proxy.General;

/// <summary>
/// A copy of a head that Kestrel has parsed, as a <see cref="RequestHead"/>. Nothing is parsed again. Each character stands for one byte,
/// since Kestrel reads heads as Latin-1. The copy is pooled, and held only until the request is admitted.
/// </summary>
internal sealed class KestrelHead
{
    private static readonly ObjectPool<KestrelHead> Pool = ObjectPool.Create<KestrelHead>();

    private readonly HeadBuffer _bytes = new();
    private readonly HeaderList _fields = new();

    public KestrelHead() => Head = new(_fields);

    /// <summary>The copy.</summary>
    public RequestHead Head { get; }

    /// <summary>Kestrel's name for each of its fields.</summary>
    public List<string> Names { get; } = [];

    /// <summary>Copies the head of <paramref name="context"/>. The caller must <see cref="Return"/> it.</summary>
    public static KestrelHead Copy(HttpContext context, bool isUpgrade)
    {
        var copy = Pool.Get();
        copy.Fill(context, isUpgrade);
        return copy;
    }

    /// <summary>Gives it back to the pool.</summary>
    public void Return()
    {
        Head.Release();
        _bytes.Release();
        _fields.Clear();
        Names.Clear();
        Pool.Return(this);
    }

    // What follows an upgrade or a CONNECT is a stream, and no body.
    private static BodyFraming FramingOf(HttpContext context, bool isStream)
    {
        if (isStream || context.Features.Get<IHttpRequestBodyDetectionFeature>()?.CanHaveBody != true)
            return default;
        return context.Request.ContentLength is { } length ? new(BodyKind.Length, length) : new(BodyKind.Chunked);
    }

    private static HttpVersion VersionOf(string protocol) =>
        HttpProtocol.IsHttp2(protocol) ? HttpVersion.Http2 : HttpProtocol.IsHttp10(protocol) ? HttpVersion.Http10 : HttpVersion.Http11;

    private static HttpMethod MethodOf(string name) => name switch
    {
        "GET" => HttpMethod.Get,
        "HEAD" => HttpMethod.Head,
        "POST" => HttpMethod.Post,
        "PUT" => HttpMethod.Put,
        "PATCH" => HttpMethod.Patch,
        "DELETE" => HttpMethod.Delete,
        "OPTIONS" => HttpMethod.Options,
        "TRACE" => HttpMethod.Trace,
        _ => HttpMethods.IsConnect(name) ? HttpMethod.Connect : HttpMethod.Custom,
    };

    private void Fill(HttpContext context, bool isUpgrade)
    {
        var request = context.Features.GetRequiredFeature<IHttpRequestFeature>();
        var (method, target) = (MethodOf(request.Method), request.RawTarget ?? "");
        _bytes.Begin(HeadBuffer.UsualSize);
        WriteLine(request.Method, " "u8, target);
        foreach (var (name, values) in request.Headers)
        {
            // Kestrel lists HTTP/2's pseudo-headers with the others.
            if (name.StartsWith(':'))
                continue;
            if (values.Count > 1 && name.Equals(HeaderNames.Cookie, StringComparison.OrdinalIgnoreCase))
            {
                Add(name, string.Join("; ", values.ToArray())); // RFC 9113 8.2.3
                continue;
            }

            foreach (var value in values)
                Add(name, value ?? "");
        }

        Head.SetStartLine(method, VersionOf(request.Protocol), request.Method.Length, request.Method.Length + 1, target.Length);
        Head.SetCopy(_bytes.Written, FramingOf(context, isUpgrade || method == HttpMethod.Connect), isUpgrade);
    }

    private void Add(string name, string value)
    {
        var start = _bytes.Written.Length;
        var line = WriteLine(name, ": "u8, value);
        _fields.Add(new HeaderField(start, name.Length, start + name.Length + ": ".Length, value.Length, KnownHeaders.Identify(line[..name.Length])));
        Names.Add(name);
    }

    private Span<byte> WriteLine(string left, ReadOnlySpan<byte> separator, string right)
    {
        var length = left.Length + separator.Length + right.Length + "\r\n".Length;
        var line = _bytes.GetSpan(length)[..length];
        Encoding.Latin1.GetBytes(left, line);
        separator.CopyTo(line[left.Length..]);
        Encoding.Latin1.GetBytes(right, line[(left.Length + separator.Length)..]);
        "\r\n"u8.CopyTo(line[^2..]);
        _bytes.Advance(length);
        return line;
    }
}
