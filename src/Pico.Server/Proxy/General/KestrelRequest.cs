using Pico.Server.Proxy.Access;
using Pico.Server.Proxy.Forwarded;
using Pico.Server.Proxy.General.H2c;
using Pico.Server.Proxy.General.Upgrades;
using Pico.Server.Proxy.Requests;
using Pico.Server.Proxy.Wire;

namespace Pico.Server.Proxy.General;

/// <summary>A request on the general path: the gate's result, and all that is kept of its head.</summary>
internal sealed class KestrelRequest(ClientContext context, ForwardedHop hop) : AdmittedRequest(context, hop)
{
    /// <summary>The protocol that it asks for; null if it is no upgrade.</summary>
    public UpgradeRequest? Upgrade { get; init; }

    /// <summary>The facts that the rules of an exchange need.</summary>
    public RequestKind Kind { get; init; }

    /// <summary>The framing of its body.</summary>
    public BodyKind Body { get; init; }

    /// <inheritdoc cref="RequestHead.IsFromEventSource"/>
    public bool IsFromEventSource { get; init; }

    /// <inheritdoc cref="RequestHead.IsOverHere"/>
    public bool IsOverHere { get; init; }

    /// <summary>The head for an HTTP/1.1 service. Null for another service, or if HTTP/1.1 cannot represent the request.</summary>
    public byte[]? Http1Head { get; set; }

    /// <summary>The position of the service's <c>traceparent</c> in <see cref="Http1Head"/>; 0 if it gets none of Pico's.</summary>
    public int ParentAt { get; set; }

    /// <summary>The head for an HTTP/2 service; null for another service.</summary>
    public H2cHead? H2cHead { get; set; }
}
