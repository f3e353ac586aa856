using Pico.Server.Auth.Customers;
using Pico.Server.Node;
using Pico.Server.Upstreams;

namespace Pico.Server.Admin.Status;

/// <summary>Tells of tunnels.</summary>
internal sealed class TunnelReporter(NodeIdentity node, ICustomerDirectory customers, TimeProvider time)
{
    /// <summary>How many endpoints of a tunnel are named.</summary>
    public const int EndpointsInList = 100;

    /// <summary>Everything about a tunnel.</summary>
    public TunnelStatus Describe(TunnelRecord tunnel)
    {
        var (connection, agent) = (tunnel.Connection, tunnel.Connection.Remote);
        var (received, sent) = connection.Bytes;
        var line = connection.Line;
        var token = tunnel.Token;
        var origin = AgentOrigin.Of(token);
        string[] endpoints = [.. tunnel.Upstreams.Values.Select(u => u.EndpointId).Order(StringComparer.Ordinal)];
        return new TunnelStatus
        {
            Number = tunnel.Number,
            Node = node.Id,
            AgentId = agent.Id,
            AgentName = agent.Name,
            Software = agent.Software,
            Zone = agent.Zone,
            Address = connection.RemoteAddress,
            Host = tunnel.Host is { Length: > 0 } host ? host : null,
            ServerName = tunnel.ServerName,
            State = line.IsResuming ? "resuming" : tunnel.IsInUse ? "open" : "leaving",
            SilentSince = tunnel.LongSilence.Since,
            AgeSeconds = Math.Round(time.GetElapsedTime(tunnel.OpenedAt).TotalSeconds, 3),
            RoundTripMilliseconds = connection.RoundTripTime > TimeSpan.Zero ? Math.Round(connection.RoundTripTime.TotalMilliseconds, 3) : null,
            FromAgent = LineStatus.Of(line.Receiving),
            ToAgent = LineStatus.Of(line.Sending),
            Resumes = line.Resumes,
            Streams = connection.StreamCount,
            BytesReceived = received,
            BytesSent = sent,
            TokenSubject = token.Subject,
            TokenExpiresAt = customers.ExpiryOf(token),
            TokenFingerprint = token.Fingerprint is { Length: > 0 } fingerprint ? fingerprint : null,
            RefusedRenewal = tunnel.RefusedRenewal,
            Customer = token.Customer is { Length: > 0 } customer ? customer : null,
            Cluster = origin?.Cluster,
            Namespace = origin?.Namespace,
            EndpointCount = endpoints.Length,
            Endpoints = endpoints.Length > EndpointsInList ? endpoints[..EndpointsInList] : endpoints,
        };
    }
}
