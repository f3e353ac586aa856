using Pico.Tunnel;

namespace Pico.Agent.Dialing;

/// <summary>
/// What a refused or changed credential means, for the agent and for <c>forward</c>. Pure: told the time.
/// <code>
///   a dial gets 401 or 403                   believed after 5 s without another outcome, since one node may lack a key that the others have
///   a node withdraws it, or it is suspended  believed at once
///   the new token is refused or malformed    what is open keeps the last one that was accepted, until that expires or is refused
///   the file is empty or deleted             no new tunnel is opened
/// </code>
/// A new connection of <c>forward</c> is not open yet, so it gets only the new token's rights.
/// </summary>
internal static class CredentialPolicy
{
    /// <summary>For so long, a refusal may be the mistake of one node.</summary>
    public static readonly TimeSpan DoubtFor = TimeSpan.FromSeconds(5);

    /// <summary>True if <paramref name="refusal"/> counts as the cluster's word on <paramref name="credential"/>.</summary>
    /// <param name="refusal">A dial's 401 or 403.</param>
    /// <param name="credential">What that dial has shown.</param>
    /// <param name="refusedFor">For how long all its dials have been refused.</param>
    /// <param name="hasWorked">A server has accepted some credential of this program. Before that, nothing is at stake.</param>
    public static bool Believes(TunnelException refusal, Credential credential, TimeSpan refusedFor, bool hasWorked) =>
        !hasWorked || credential.IsRefused || refusedFor >= DoubtFor || DialRefusalException.Of(refusal) == DialCause.Suspended;

    /// <summary>True if what is open may go on with <paramref name="former"/> while its successor is of no use.</summary>
    public static bool MayKeep(Credential former, DateTimeOffset now) => former.IsAccepted && !(former.Expires <= now);

    /// <summary>True if <paramref name="failure"/> says that the token's file has something in it, but no token.</summary>
    public static bool IsMalformed(Exception failure) => DialRefusalException.Of(failure) == DialCause.MalformedToken;

    /// <summary>The credential with which the open sessions of <c>forward</c> dial; null if there is none.</summary>
    /// <param name="newest">The file's token; null if it is malformed.</param>
    /// <param name="accepted">That of the last tunnel, if there was one.</param>
    /// <param name="now">The date.</param>
    public static Credential? ChooseForOpen(Credential? newest, Credential? accepted, DateTimeOffset now) =>
        newest is not { RefusedSince: null, IsRefused: false } && accepted is { IsRefused: false } && MayKeep(accepted, now) ? accepted : newest;
}
