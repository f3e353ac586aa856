using Pico.Model;
using Pico.Server.Auth;
using Pico.Server.Auth.Customers;
using Pico.Server.Tunnels;
using Pico.Server.Upstreams;

namespace Pico.Server.Admin.Fleet.Reports;

/// <summary>Finds the credentials of this server's tunnels that are about to expire.</summary>
internal sealed class OwnCredentials(AgentTunnels tunnels, ICustomerDirectory customers, TimeProvider time)
{
    private const int MaxHolders = 1000;

    /// <summary>The expiry of a token that a person has to replace; null for any other credential. The kubelet renews ServiceAccount tokens.</summary>
    public static DateTimeOffset? ExpiryOfLongLived(VerifiedToken token) =>
        token.Account.Length == 0 && ExpiringCredential.IsLongLived(token.IssuedAt, token.Expires) ? token.Expires : null;

    /// <summary>The credentials whose warning is due, for the 1,000 holders that expire first.</summary>
    public IReadOnlyList<ExpiringCredential> Due()
    {
        var now = time.GetUtcNow();
        var inUse = tunnels.All.Where(static tunnel => tunnel.IsInUse).Select(Describe).OfType<ExpiringCredential>();
        return [.. ExpiringCredential.FirstOfEachHolder(inUse.Where(credential => credential.IsDue(now))).Take(MaxHolders)];
    }

    private ExpiringCredential? Describe(TunnelRecord tunnel)
    {
        var token = tunnel.Token;
        var isSecret = token.Customer.Length > 0;
        if ((isSecret ? customers.ExpiryOf(token) : ExpiryOfLongLived(token)) is not { } expires)
            return null;
        var agent = tunnel.Connection.Remote.Name;
        var holder = isSecret ? token.Customer : token.Subject;
        return new(holder.Length > 0 ? holder : agent, agent, token.Fingerprint, expires, isSecret);
    }
}
