using System.Buffers;
using System.Text;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core.Internal.Http;
using Pico.Server.Proxy.Access;
using Pico.Server.Proxy.Forwarded;
using Pico.Server.Proxy.Wire;
using HttpMethod = Microsoft.AspNetCore.Server.Kestrel.Core.Internal.Http.HttpMethod;
using HttpVersion = Microsoft.AspNetCore.Server.Kestrel.Core.Internal.Http.HttpVersion;

namespace Pico.Server.Proxy.Requests;

/// <summary>
/// The head of a request, for both paths. Its parts are positions in its bytes, which can be read until <see cref="Release"/>.
/// The lean path fills it by <see cref="Parse"/>, and the general path by <see cref="SetCopy"/>. One object serves one request after the other.
/// </summary>
internal sealed class RequestHead(HeaderList fields)
{
    private static readonly HttpParser<Handler> Parser = new(showErrorDetails: false);

    private ReadOnlyMemory<byte> _head;
    private HeadStatus _status; // while parsing
    private HttpVersion _version;
    private ulong _present; // a bit for each KnownHeader
    private int _methodLength;
    private int _targetStart;
    private int _targetLength;
    private int _authorityLength;
    private int _pathLength;
    private int _hostIndex;

    /// <summary>The bytes that <see cref="Fields"/> point into.</summary>
    public ReadOnlySpan<byte> Bytes => _head.Span;

    /// <summary>True if Kestrel has parsed the request, and so has lost the order of its fields.</summary>
    public bool IsCopy { get; private set; }

    /// <summary>The fields.</summary>
    public ReadOnlySpan<HeaderField> Fields => fields.Fields;

    /// <summary>The method, as far as it is known.</summary>
    public HttpMethod Method { get; private set; }

    /// <summary>True for HTTP/1.0.</summary>
    public bool IsHttp10 => _version == HttpVersion.Http10;

    /// <summary>True for HTTP/1.1.</summary>
    public bool IsHttp11 => _version == HttpVersion.Http11;

    /// <summary>True for HTTP/2.</summary>
    public bool IsHttp2 => _version == HttpVersion.Http2;

    /// <summary>The version, as the access log names it.</summary>
    public string Protocol => IsHttp2 ? "HTTP/2" : IsHttp10 ? "HTTP/1.0" : "HTTP/1.1";

    /// <summary>True if a service could be asked for the target (<see cref="RequestTarget"/>).</summary>
    public bool HasValidTarget { get; private set; }

    /// <summary>False if Host is repeated or malformed.</summary>
    public bool HasValidHost { get; private set; }

    /// <summary>True if the target is an absolute URL.</summary>
    public bool IsAbsolute => _authorityLength > 0;

    /// <summary>How the body ends.</summary>
    public BodyFraming Framing { get; private set; }

    /// <summary>The options in the Connection headers.</summary>
    public ConnectionOptions Connection { get; private set; }

    /// <summary>The client asks for another protocol on this connection, and may get it: the Upgrade field is passed on.</summary>
    public bool IsUpgrade { get; private set; }

    /// <summary>True for the GET of an <c>EventSource</c>, which accepts only an event stream.</summary>
    public bool AsksForEvents { get; private set; }

    /// <summary>True if the headers show that the request passed an HTTP proxy, trusted or not.</summary>
    public bool HasPassedProxy => Has(KnownHeader.XForwardedFor) || Has(KnownHeader.XForwardedProto) || Has(KnownHeader.Forwarded);

    /// <summary>True if it asks for events, and has passed no HTTP proxy.</summary>
    public bool IsFromEventSource => AsksForEvents && !HasPassedProxy;

    /// <summary>It has no end of its own, and gets a stream that is opened in its client's name, by which the agent knows that.</summary>
    public bool IsLong => IsUpgrade || AsksForEvents;

    /// <summary>It has a <c>Trailer</c> header, and a body that trailers can follow.</summary>
    public bool AnnouncesTrailers => Has(KnownHeader.Trailer) && (IsHttp2 ? Framing.Kind != BodyKind.None : Framing.Kind == BodyKind.Chunked);

    /// <summary>The client takes trailers (<c>TE: trailers</c>).</summary>
    public bool TakesTrailers { get; private set; }

    /// <summary>What its <c>Expect</c> headers ask for.</summary>
    public Expectation Expectation { get; private set; }

    /// <summary>It has credentials that authenticate the connection to the service, and not the request alone.</summary>
    public bool AuthenticatesConnection { get; private set; }

    /// <summary>True if the client's connection may carry another request (RFC 9112 9.3).</summary>
    public bool KeepsAlive => IsHttp10
        ? (Connection & (ConnectionOptions.KeepAlive | ConnectionOptions.Close)) == ConnectionOptions.KeepAlive
        : (Connection & ConnectionOptions.Close) == 0;

    /// <summary>Max-Forwards says over how many proxies it may go (RFC 9110 7.6.2).</summary>
    public bool CountsForwards => Method is HttpMethod.Options or HttpMethod.Trace;

    /// <summary>The method as it was received.</summary>
    public ReadOnlySpan<byte> MethodName => Bytes[.._methodLength];

    /// <summary>The target as it was received.</summary>
    public ReadOnlySpan<byte> Target => Bytes.Slice(_targetStart, _targetLength);

    /// <summary>The target for a service: path and query as they came, without the scheme and authority of an absolute URL (RFC 9112 3.2).</summary>
    public ReadOnlySpan<byte> OriginTarget => Target[^_pathLength..] switch
    {
        var path when !IsAbsolute || path is [(byte)'/', ..] => path,
        [] => Method == HttpMethod.Options ? "*"u8 : "/"u8, // RFC 9112 3.2.4
        var query => (byte[])[(byte)'/', .. query],
    };

    /// <summary>The authority of an absolute target (RFC 9112 3.2.2), else the value of Host. Empty if there is neither.</summary>
    public ReadOnlySpan<byte> Host => IsAbsolute ? Target[^(_authorityLength + _pathLength)..^_pathLength] : HostHeader;

    /// <summary>True for a request of HTTP/1.0 without Host, which the HTTP/1.1 that is spoken with the service needs.</summary>
    public bool LacksHost => IsHttp10 && HostHeader.IsEmpty;

    private ReadOnlySpan<byte> HostHeader => _hostIndex < 0 ? default : Fields[_hostIndex].Value(Bytes);

    /// <summary>The facts that the rules of an exchange need. Only the caller knows how much of the body it has.</summary>
    public RequestKind KindOf(bool hasLongBody, bool isBodyUnread) =>
        new(ExchangeRules.IsIdempotent(Method), IsLong, AuthenticatesConnection, hasLongBody, HasBody: Framing.Kind != BodyKind.None)
        {
            OnlyReads = ExchangeRules.OnlyReads(Method),
            ExpectsContinue = isBodyUnread && IsHttp11 && Expectation == Expectation.Continue,
        };

    /// <summary>
    /// Withdraws <c>Expect: 100-continue</c>, because the body has begun to arrive. Its client does not wait, so neither should the body.
    /// The service then gets an ordinary request, whose body it must read or cut off.
    /// </summary>
    public void DropExpectation()
    {
        if (Expectation == Expectation.Continue && Framing.Kind != BodyKind.None)
            Expectation = Expectation.None;
    }

    /// <summary>True for a CORS preflight: a browser's question, which has neither credentials nor content.</summary>
    public bool IsPreflight()
    {
        var isBareOptions = Method == HttpMethod.Options && Framing.Kind == BodyKind.None && !Has(KnownHeader.Upgrade);
        return isBareOptions && Has("origin") && Has("access-control-request-method");
    }

    /// <summary>True if the request may go no further (RFC 9110 7.6.2).</summary>
    public bool IsOverHere()
    {
        foreach (ref readonly var field in CountsForwards ? Fields : [])
        {
            if (field.Known == KnownHeader.MaxForwards && MaxForwards.TryParse(field.Value(Bytes), out var left) && left == 0)
                return true;
        }

        return false;
    }

    /// <summary>True if it has a login for the client proxy.</summary>
    public bool HasClientProxyLogin()
    {
        foreach (ref readonly var field in FieldsIfAny(KnownHeader.ProxyAuthorization))
        {
            if (field.Known == KnownHeader.ProxyAuthorization && ClientCredential.IsClientProxyLogin(Encoding.Latin1.GetString(field.Value(Bytes))))
                return true;
        }

        return false;
    }

    /// <summary>True if it has a header of Pico's own.</summary>
    public bool HasPicoField()
    {
        const string Prefix = ClientCredential.OwnPrefix;
        foreach (ref readonly var field in Fields)
        {
            if (field.Name(Bytes) is var name && name.Length >= Prefix.Length && Ascii.EqualsIgnoreCase(name[..Prefix.Length], Prefix))
                return true;
        }

        return false;
    }

    /// <summary>True if it has a field of that kind.</summary>
    public bool Has(KnownHeader header) => (_present & (1UL << (int)header)) != 0;

    /// <summary>True if it has a field of that name.</summary>
    public bool Has(string name)
    {
        foreach (ref readonly var field in Fields)
        {
            if (Ascii.EqualsIgnoreCase(field.Name(Bytes), name))
                return true;
        }

        return false;
    }

    /// <summary>All fields if one is of that kind, else none. Most requests so skip a search.</summary>
    public ReadOnlySpan<HeaderField> FieldsIfAny(KnownHeader header) => Has(header) ? Fields : [];

    /// <summary>
    /// The lines of one header as one list (RFC 9110 5.3). A kind that has several headers needs the <paramref name="name"/>.
    /// Allocates only if there are several lines.
    /// </summary>
    public ReadOnlySpan<byte> ListOf(KnownHeader header, string? name = null)
    {
        ReadOnlySpan<byte> first = default;
        ArrayBufferWriter<byte>? joined = null;
        foreach (ref readonly var field in FieldsIfAny(header))
        {
            if (field.Known != header || (name is not null && !Ascii.EqualsIgnoreCase(field.Name(Bytes), name)))
                continue;
            var value = field.Value(Bytes);
            if (first.IsEmpty)
                first = value;
            else if (!value.IsEmpty)
            {
                joined ??= new();
                joined.Write(joined.WrittenCount == 0 ? first : default);
                joined.Write(","u8);
                joined.Write(value);
            }
        }

        return joined is null ? first : joined.WrittenSpan;
    }

    /// <summary>
    /// Parses <paramref name="head"/>, a complete head that <see cref="HeadScanner"/> found. <see cref="HeadStatus.Malformed"/> is to be answered with 400.
    /// It is judged more strictly than Kestrel would, since what is refused here cannot be read differently by a service.
    /// </summary>
    public HeadStatus Parse(ReadOnlyMemory<byte> head)
    {
        fields.Clear();
        _head = head;
        _status = HeadStatus.Malformed;
        try
        {
            var reader = new SequenceReader<byte>(new ReadOnlySequence<byte>(head));
            if (!Parser.ParseRequestLine(new Handler(this), ref reader) || _status != HeadStatus.Complete
                || !Parser.ParseHeaders(new Handler(this), ref reader) || !reader.End)
            {
                return _status == HeadStatus.TooLarge ? HeadStatus.TooLarge : HeadStatus.Malformed;
            }
        }
        catch (BadHttpRequestException)
        {
            return HeadStatus.Malformed;
        }

        return _status == HeadStatus.Complete ? Validate(head.Span) : _status;
    }

    /// <summary>Sets the method, the version, and where method and target stand in the bytes.</summary>
    public void SetStartLine(HttpMethod method, HttpVersion version, int methodLength, int targetStart, int targetLength) =>
        (Method, _version, _methodLength, _targetStart, _targetLength) = (method, version, methodLength, targetStart, targetLength);

    /// <summary>Takes a head that Kestrel has parsed and framed, once its start line is set and its fields are in the list.</summary>
    public void SetCopy(ReadOnlyMemory<byte> head, BodyFraming framing, bool isUpgrade)
    {
        (_head, Framing, IsUpgrade, IsCopy) = (head, framing, isUpgrade, true);
        Classify(head.Span);
    }

    /// <summary>Lets go of the bytes. What was derived from them stays.</summary>
    public void Release() => _head = default;

    private HeadStatus Validate(ReadOnlySpan<byte> head)
    {
        // One space on either side of the target, nothing else (RFC 9112 3): Kestrel's parser is more lenient.
        var targetEnd = _targetStart + _targetLength;
        if (_targetStart != _methodLength + 1 || head.IndexOf((byte)'\n') != targetEnd + " HTTP/1.1\r".Length || head[targetEnd] != ' ')
            return HeadStatus.Malformed;

        Classify(head);
        var isHostGood = HasValidHost && (_hostIndex >= 0 || IsHttp10);
        if (!isHostGood || !Wire.Framing.TryGetForRequest(head, Fields, IsHttp10, out var framing))
            return HeadStatus.Malformed;

        Framing = framing;
        IsUpgrade = (Connection & ConnectionOptions.Upgrade) != 0 && !IsHttp10 && MayUpgradeTo(ListOf(KnownHeader.Upgrade));
        return HeadStatus.Complete;
    }

    // A WebSocket begins with a GET (RFC 6455 4.1), so content means that something is wrong. Docker's client posts JSON to be upgraded to `tcp`.
    private bool MayUpgradeTo(ReadOnlySpan<byte> protocols) =>
        HopByHop.IsUpgradable(protocols) && (Framing.Kind == BodyKind.None || !HopByHop.Lists(protocols, "websocket"u8));

    private void Classify(ReadOnlySpan<byte> head)
    {
        HasValidTarget = RequestTarget.TryParse(head.Slice(_targetStart, _targetLength), Method == HttpMethod.Options, out var target);
        (_authorityLength, _pathLength) = (target.Authority.Length, HasValidTarget ? target.Path.Length : _targetLength);
        (_present, _hostIndex, HasValidHost) = (0, -1, true);
        (Expectation, Connection) = (Expectation.None, ConnectionOptions.None);
        TakesTrailers = AuthenticatesConnection = AsksForEvents = false;
        var hasAccept = false;
        for (var i = 0; i < Fields.Length; i++)
        {
            ref readonly var field = ref Fields[i];
            _present |= 1UL << (int)field.Known;
            switch (field.Known)
            {
                case KnownHeader.Host:
                    HasValidHost = _hostIndex < 0 && HostField.IsValid(field.Value(head));
                    _hostIndex = i;
                    break;
                case KnownHeader.Other when Method == HttpMethod.Get && Ascii.EqualsIgnoreCase(field.Name(head), "accept"u8):
                    // A second line makes a list, which no EventSource sends.
                    AsksForEvents = !hasAccept && Ascii.EqualsIgnoreCase(field.Value(head), "text/event-stream"u8);
                    hasAccept = true;
                    break;
                case KnownHeader.Connection:
                    Connection |= HopByHop.Options(field.Value(head));
                    break;
                case KnownHeader.Te:
                    TakesTrailers |= HopByHop.Lists(field.Value(head), "trailers"u8);
                    break;
                case KnownHeader.Expect when !IsHttp10:
                    Expectation = HopByHop.AddExpectations(Expectation, field.Value(head));
                    break;
                case KnownHeader.Authorization or KnownHeader.ProxyAuthorization:
                    AuthenticatesConnection |= ConnectionAuthentication.IsIn(field.Value(head));
                    break;
            }
        }
    }

    private void OnStartLine(HttpVersionAndMethod start, TargetOffsetPathLength path, ReadOnlySpan<byte> line)
    {
        SetStartLine(start.Method, start.Version, start.MethodEnd, path.Offset, line.Length - path.Offset);
        _status = HttpChars.IsToken(line[.._methodLength]) ? HeadStatus.Complete : HeadStatus.Malformed;
    }

    private void OnHeader(ReadOnlySpan<byte> name, ReadOnlySpan<byte> value)
    {
        if (_status != HeadStatus.Complete)
            return;
        var head = _head.Span;
        head.Overlaps(name, out var nameStart);
        var valueStart = nameStart + name.Length + 1;
        if (!value.IsEmpty)
            head.Overlaps(value, out valueStart);
        _status = Fields.Length < HeaderList.MaxFields ? fields.Add(name, nameStart, value, valueStart) : HeadStatus.TooLarge;
    }

    private readonly struct Handler(RequestHead head) : IHttpRequestLineHandler, IHttpHeadersHandler
    {
        public void OnStartLine(HttpVersionAndMethod versionAndMethod, TargetOffsetPathLength targetPath, Span<byte> startLine) =>
            head.OnStartLine(versionAndMethod, targetPath, startLine);

        public void OnHeader(ReadOnlySpan<byte> name, ReadOnlySpan<byte> value) => head.OnHeader(name, value);

        public void OnHeadersComplete(bool endStream)
        {
            // That all lines were taken is seen from the reader's position.
        }

        public void OnStaticIndexedHeader(int index) => throw NotHttp1();

        public void OnStaticIndexedHeader(int index, ReadOnlySpan<byte> value) => throw NotHttp1();

        private static InvalidOperationException NotHttp1() => new("HTTP/1.1 has no indexed headers.");
    }
}
