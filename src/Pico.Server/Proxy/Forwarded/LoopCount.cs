using System.Buffers;
using System.Text;
using Pico.Core.Endpoints;
using Pico.Server.Proxy.Requests;
using Pico.Server.Proxy.Wire;

namespace Pico.Server.Proxy.Forwarded;

/// <summary>
/// Counts how often one request has passed here, by CDN-Loop (RFC 8586), which no proxy takes away. Each Pico adds a member that names the endpoint:
/// <code>
///   client ─▶ orders ─▶ orders ─▶ orders ─▶ …          CDN-Loop: pico;endpoint=orders, pico;endpoint=orders
/// </code>
/// A request may pass several Picos, each with an endpoint of the same name, or one cluster by several endpoints: so an endpoint's own members are what counts, and some
/// are allowed. All members together have a bound, too, for loops over many endpoints. What comes straight from a client cannot go round, and passes as it came.
/// </summary>
internal struct LoopCount
{
    /// <summary>The header's name.</summary>
    public const string HeaderName = "CDN-Loop";

    /// <summary>With so many members of the endpoint a request is refused.</summary>
    public const int MaxOfEndpoint = 4;

    /// <summary>With so many members of any endpoints a request is refused.</summary>
    public const int MaxOfAll = 16;

    private int _ofEndpoint;
    private int _ofAll;

    /// <summary>True if the request has passed here too often.</summary>
    public readonly bool IsLoop => _ofEndpoint >= MaxOfEndpoint || _ofAll >= MaxOfAll;

    /// <summary>True if the request may have passed a Pico, so that it must get another member.</summary>
    public bool IsForwarded { get; private set; }

    /// <summary>True for the headers that <see cref="Take"/> looks at.</summary>
    public static bool Reads(KnownHeader header) => header is KnownHeader.CdnLoop or KnownHeader.Forwarded or KnownHeader.XForwardedFor;

    /// <summary>Counts how often the request with <paramref name="head"/> has come this way already.</summary>
    public static LoopCount Of(RequestHead head, string endpointId)
    {
        LoopCount count = default;
        foreach (ref readonly var field in head.Fields)
        {
            if (Reads(field.Known))
                count.Take(field.Known, field.Value(head.Bytes), endpointId);
        }

        return count;
    }

    /// <summary>True if the request gets a member. With <c>forwarded=address</c> it always does, since no other header shows that it has passed Pico.</summary>
    public static bool NeedsMember(bool isForwarded, EndpointPolicy policy) => isForwarded || policy.ForwardsOnlyAddress;

    /// <summary>Takes the value of one header that <see cref="Reads"/> names.</summary>
    public void Take(KnownHeader header, ReadOnlySpan<byte> value, string endpointId)
    {
        // Every Pico leaves one of these: a proto in Forwarded or, where a trusted proxy sent X-Forwarded-For alone, a second address there.
        IsForwarded |= header == KnownHeader.CdnLoop || value.IndexOf(header == KnownHeader.Forwarded ? ";proto="u8 : ","u8) >= 0;
        if (header != KnownHeader.CdnLoop)
            return;

        foreach (var range in value.Split((byte)','))
        {
            var member = HttpChars.Trim(value[range]);
            if (!member.StartsWith(Member))
                continue;
            _ofAll++;
            if (Ascii.Equals(member[Member.Length..], endpointId))
                _ofEndpoint++;
        }
    }

    /// <summary>Writes the member of <paramref name="endpointId"/> as a header line.</summary>
    public static void WriteLine(IBufferWriter<byte> output, string endpointId)
    {
        output.Write("CDN-Loop: "u8);
        output.Write(Member);
        Encoding.ASCII.GetBytes(endpointId, output);
        output.Write("\r\n"u8);
    }

    /// <summary>The member of <paramref name="endpointId"/>.</summary>
    public static string MemberOf(string endpointId) => "pico;endpoint=" + endpointId;

    private static ReadOnlySpan<byte> Member => "pico;endpoint="u8;
}
