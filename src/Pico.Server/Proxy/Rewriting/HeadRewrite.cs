using System.Buffers;
using System.Text;
using Pico.Core.Endpoints;
using Pico.Server.Observing;
using Pico.Server.Observing.Tracing;
using Pico.Server.Proxy.Access;
using Pico.Server.Proxy.Forwarded;
using Pico.Server.Upstreams;

namespace Pico.Server.Proxy.Rewriting;

/// <summary>
/// What changes in the heads of one exchange, for both HTTP paths. The client knows the endpoint by one address, and the service knows itself by another:
/// <code>
///   to the service   Host              the endpoint's host
///                    Origin, Referer   the endpoint's origin, if they name the client's address: a foreign site stays foreign
///                    Destination       the service's scheme and host, if it names the client's address (WebDAV)
///   to the client    Location          the client's scheme and host, if it names either address;
///                                      http inside the client proxy, where the agent adds the service's TLS
///                    Refresh, Content-Location   the same, if the endpoint has a host (but see <see cref="ReadUntrustedHost"/>)
///                    Set-Cookie        no Domain, if that covers only the endpoint's host
///   both ways        the session's field (<see cref="ClientSession"/>)
/// </code>
/// One object serves one request after the other. It allocates nothing for a request in which nothing changes.
/// </summary>
internal sealed class HeadRewrite
{
    /// <summary>Marks a server action of Next.js, which compares Origin with X-Forwarded-Host. Both must stay the client's then.</summary>
    public const string NextAction = "Next-Action";

    private const string Origin = "Origin";
    private const string Referer = "Referer";
    private const string Destination = "Destination";
    private const string Location = "Location";
    private const string ContentLocation = "Content-Location";
    private const string Refresh = "Refresh";
    private const string SetCookie = "Set-Cookie";

    /// <summary>The length of the longest DNS name with a port.</summary>
    private const int MaxAuthorityLength = 260;

    private static readonly string[] OnlyLocation = [Location];
    private static readonly string[] FieldsWithHost = [Location, ContentLocation, Refresh, SetCookie];

    /// <summary>Trusted proxies also give the client's protocol and host under these names, and frameworks such as Rack read them.</summary>
    private static readonly string[] OtherForwarded = ["X-Forwarded-Scheme", "X-Forwarded-Ssl", "X-Forwarded-Protocol", "X-Forwarded-Server"];

    private readonly ArrayBufferWriter<byte> _authority = new();
    private EndpointPolicy _policy = EndpointPolicy.None;
    private bool _isHttps;
    private bool _isServicePlain;
    private bool _isHostPublic;
    private ClientProxyPass? _pass;

    /// <summary>The request's session; null if its endpoint has none.</summary>
    public ClientSession? Session { get; private set; }

    /// <summary>The Host that the service gets; null for the client's.</summary>
    public string? Host => _policy.Host;

    /// <summary>The names of the request's fields that pass through <see cref="ToService"/>.</summary>
    public List<string> RequestFields { get; } = [];

    /// <summary>The names of the response's fields that pass through <see cref="ToClient"/>, besides that of the session.</summary>
    public string[] ResponseFields
    {
        get
        {
            if (Host is not null)
                return _isHostPublic ? OnlyLocation : FieldsWithHost;
            return _isHttps || IsTlsAddedBehindClientProxy ? OnlyLocation : [];
        }
    }

    /// <inheritdoc cref="EndpointPolicy.ForwardsOnlyAddress"/>
    public bool ForwardsOnlyAddress => _policy.ForwardsOnlyAddress;

    /// <summary>The value of a Set-Cookie to add to the response; null for none.</summary>
    public string? NewCookie => Session?.NewCookie(_isHttps);

    // The client has to say http:// for what the service calls https://.
    private bool IsTlsAddedBehindClientProxy => _pass is not null && !_isServicePlain && !_isHttps;

    private string Authority => Encoding.Latin1.GetString(_authority.WrittenSpan);

    /// <summary>False if nothing can change in such an exchange.</summary>
    public static bool IsNeeded(EndpointUpstreams endpoint, EndpointPolicy policy, ForwardedHop hop, ClientProxyPass? pass) =>
        hop.IsSecure || hop.IsTrusted || policy is not { Host: null, Origin: null, Session: null, ForwardsOnlyAddress: false }
        || (pass is not null && !endpoint.IsPlain);

    /// <summary>Starts a request. <paramref name="facts"/> must hold its method, the headers of its URL, and the client if the policy needs it.</summary>
    public void Begin(EndpointUpstreams endpoint, EndpointPolicy policy, in RequestFacts facts, bool isNextAction, ClientProxyPass? pass)
    {
        (_policy, _pass) = (policy, pass);
        _isServicePlain = endpoint.IsPlain;
        _isHostPublic = false;
        _isHttps = RequestedUrl.IsHttps(facts);
        _authority.ResetWrittenCount();
        _authority.Write(RequestedUrl.AuthorityOf(facts));
        Session = _policy.Session is { } rule ? new ClientSession(rule, endpoint, facts.Client) : null;
        RequestFields.Clear();
        // Without X-Forwarded-Host, Next.js compares Origin with Host.
        if (_policy.Origin is not null && (!isNextAction || ForwardsOnlyAddress))
            RequestFields.AddRange(Origin, Referer);
        if (ForwardsOnlyAddress)
            RequestFields.AddRange(OtherForwarded);
        if (facts.Method.SequenceEqual("MOVE"u8) || facts.Method.SequenceEqual("COPY"u8))
            RequestFields.Add(Destination);
        if (Session?.RequestField is { } field)
            RequestFields.Add(field);
    }

    /// <summary>
    /// Takes <c>X-Forwarded-Host</c> and <c>Forwarded</c> of a peer that is not trusted, after <see cref="Begin"/>. If one names <see cref="Host"/>, the
    /// browser uses that name, and a gateway has replaced it. Only an absolute Location is corrected then. The values serve no other purpose.
    /// </summary>
    public void ReadUntrustedHost(ReadOnlySpan<byte> forwardedHost, ReadOnlySpan<byte> forwarded) =>
        _isHostPublic = NamesHost(new() { ForwardedHost = forwardedHost }) || NamesHost(new() { Forwarded = forwarded });

    /// <summary>The one of <see cref="RequestFields"/> that has this name; null if there is none.</summary>
    public string? FindRequestField(ReadOnlySpan<byte> name)
    {
        foreach (var field in RequestFields)
        {
            if (Ascii.EqualsIgnoreCase(name, field))
                return field;
        }

        return null;
    }

    /// <summary>What the service gets for a value of one of <see cref="RequestFields"/>; null for nothing.</summary>
    public string? ToService(string field, string value)
    {
        if (field == Session?.RequestField)
            return Session.Take(value);
        if (OtherForwarded.Contains(field))
            return null;
        if (AbsoluteUrl.Parse(value) is not { } url || !url.IsAt(Authority))
            return value;
        if (field == Destination)
            return new AbsoluteUrl(AbsoluteUrl.Parse(_policy.Origin)?.IsHttps ?? (url.IsHttps && !_isServicePlain), Host ?? url.Authority, url.Rest).ToString();
        // A page that came by http is foreign to one by https. The reverse is a load balancer that ends TLS and is not trusted.
        return _isHttps && !url.IsHttps ? value : _policy.Origin + url.Rest;
    }

    /// <summary>The one of <see cref="ResponseFields"/> that has this name, if it may change; else null.</summary>
    public string? FindResponseField(ReadOnlySpan<byte> name, ReadOnlySpan<byte> value)
    {
        foreach (var field in ResponseFields)
        {
            if (Ascii.EqualsIgnoreCase(name, field))
                return MayChange(field, value) ? field : null;
        }

        return Session?.ResponseField is { } session && Ascii.EqualsIgnoreCase(name, session) ? session : null;
    }

    /// <summary>What the client gets for a value of one of <see cref="ResponseFields"/>, or of the session's field.</summary>
    public string ToClient(string field, string value) => field switch
    {
        Location or ContentLocation => CorrectUrl(value),
        Refresh => RefreshField.ReplaceUrl(value, CorrectUrl),
        SetCookie => CookieDomain.Correct(value, AbsoluteUrl.WithoutPort(Host), AbsoluteUrl.WithoutPort(Authority)),
        _ => Session!.WithKey(value),
    };

    private static bool MayChange(string field, ReadOnlySpan<byte> value) =>
        field == SetCookie ? CookieDomain.MayBeIn(value) : !value.StartsWith("/"u8) || value.StartsWith("//"u8);

    private bool NamesHost(in RequestFacts facts)
    {
        Span<char> authority = stackalloc char[MaxAuthorityLength];
        return Encoding.Latin1.TryGetChars(RequestedUrl.AuthorityOf(facts), authority, out var length)
            && AbsoluteUrl.IsSameAuthority(authority[..length], Host);
    }

    private string CorrectUrl(string value)
    {
        var authority = Authority;
        // A URL without a scheme takes that of the page.
        if (authority.Length > 0 && !_isHostPublic && value.StartsWith("//", StringComparison.Ordinal))
            return AbsoluteUrl.Parse($"http:{value}") is { } named && named.IsAt(Host) ? $"//{authority}{named.Rest}" : value;
        if (authority.Length == 0 || AbsoluteUrl.Parse(value) is not { } url)
            return value;
        // A service names its own port, which the node does not know. For a client of forward, another port of localhost is another program.
        if (IsTlsAddedBehindClientProxy && url.IsHttps && (_pass!.IsOfForward ? url.IsAt(authority) : url.IsAtHostOf(authority)))
            return new AbsoluteUrl(false, authority, url.Rest).ToString();
        // Any other redirect to https is the service's will, and stays.
        return url.IsAt(authority) ? (_isHttps && !url.IsHttps ? new AbsoluteUrl(true, authority, url.Rest).ToString() : value)
            : url.IsAt(Host) ? new AbsoluteUrl(_isHttps || (url.IsHttps && _isServicePlain), authority, url.Rest).ToString()
            : value;
    }
}
