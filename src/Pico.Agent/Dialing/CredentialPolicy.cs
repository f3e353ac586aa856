using Pico.Agent.Net;
using Pico.Tunnel;

namespace Pico.Agent.Dialing;

/// <summary>
/// Decides how the agent and <c>forward</c> treat a refused or changed credential. Callers pass in the time.
/// <code>
///   a dial gets 401 or 403                   final after 5 s of only refusals, since one node may lack a key that its peers have
///   a node withdraws or suspends access      final at once
///   the new token is refused or malformed    open connections keep the last accepted token, until it expires or is refused
///   the file is empty or deleted             no new tunnel is opened
/// </code>
/// New connections of <c>forward</c> get only the new token's rights.
/// </summary>
internal static class CredentialPolicy
{
    /// <summary>How long a refused credential is retried before the refusal is final, since a single node may refuse it by mistake.</summary>
    public static readonly TimeSpan DoubtFor = TimeSpan.FromSeconds(5);

    /// <summary>True if <paramref name="refusal"/> counts as the cluster's final decision on <paramref name="credential"/>.</summary>
    /// <param name="refusal">A dial's 401 or 403.</param>
    /// <param name="credential">The credential that the dial presented.</param>
    /// <param name="refusedFor">How long every dial with this credential has been refused.</param>
    /// <param name="hasWorked">A server has accepted some credential of this program. Until then, any refusal is final at once.</param>
    public static bool Believes(TunnelException refusal, Credential credential, TimeSpan refusedFor, bool hasWorked) =>
        !hasWorked || credential.IsRefused || refusedFor >= DoubtFor || DialRefusalException.Of(refusal) == DialCause.Suspended;

    /// <summary>True if open connections may keep using <paramref name="former"/> while the newer token is unusable.</summary>
    public static bool MayKeep(Credential former, DateTimeOffset now) => former.IsAccepted && !(former.Expires <= now);

    /// <summary>True if <paramref name="failure"/> means that the token file's content is not a token.</summary>
    public static bool IsMalformed(Exception failure) => DialRefusalException.Of(failure) == DialCause.MalformedToken;

    /// <summary>True if a gateway, a proxy or a check of client certificates has denied the dial. Any other failure but a rejection judges nobody.</summary>
    /// <remarks>They see no token that is renewed inside a tunnel, so such a renewal would bypass them.</remarks>
    public static bool IsDenial(Exception failure)
    {
        var cause = DialRefusalException.Of(failure);
        return cause is DialCause.GatewayDenied or DialCause.Redirect or DialCause.ClientCertificate
            || cause is DialCause.ProxyDenied or DialCause.ProxyLogin or DialCause.ProxyLoginScheme
            || failure.GetBaseException() is TlsException { Fault: TlsFault.ClientCertificate };
    }

    /// <summary>The credential with which the open sessions of <c>forward</c> dial; null if there is none.</summary>
    /// <param name="newest">The file's token; null if it is malformed.</param>
    /// <param name="accepted">The last tunnel's credential, if any.</param>
    /// <param name="now">The date.</param>
    public static Credential? ChooseForOpen(Credential? newest, Credential? accepted, DateTimeOffset now) =>
        newest is not { RefusedSince: null, IsRefused: false } && accepted is { IsRefused: false } && MayKeep(accepted, now) ? accepted : newest;
}
