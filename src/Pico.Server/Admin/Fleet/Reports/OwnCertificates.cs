using System.Collections.Concurrent;
using System.Globalization;
using Microsoft.AspNetCore.Http;
using Pico.Core;
using Pico.Model;
using Pico.Server.Auth;
using Pico.Server.Node;
using Pico.Server.Tls;
using Pico.Server.Tunnels;
using Pico.Server.Tunnels.Http;

namespace Pico.Server.Admin.Fleet.Reports;

/// <summary>Tracks the expiry of the certificates that clients and agents see when connecting to this node. Thread-safe.</summary>
/// <remarks>Nodes can miss the renewal of an ingress certificate. So the alerts treat it as expired only if many tunnels have also disconnected.</remarks>
internal sealed class OwnCertificates
{
    /// <summary>The upgrade request header in which an agent reports the server certificate's expiry, in Unix seconds.</summary>
    private const string EndHeader = "Pico-Certificate-End";

    /// <summary>The same for the start of its validity.</summary>
    private const string StartHeader = "Pico-Certificate-Start";

    private readonly ConcurrentDictionary<string, PortTls> _ports = new();
    private readonly CertificateWitnesses _witnesses;
    private readonly TimeProvider _time;

    public OwnCertificates(AgentTunnels tunnels, TimeProvider time)
    {
        _witnesses = new(time);
        _time = time;
        tunnels.Added += tunnel => _witnesses.CountTunnel(tunnel.Token, +1);
        tunnels.Renewed += OnRenewed;
        tunnels.Removed += tunnel => _witnesses.CountTunnel(tunnel.Token, -1);
    }

    /// <summary>Registers a port's TLS settings. Call before the server starts.</summary>
    public void Add(string port, PortTls tls) => _ports[port] = tls;

    /// <summary>The certificates that this node's ports present now.</summary>
    public IReadOnlyList<PortCertificate> OfPorts() =>
        [.. _ports.Select(port => Describe(port.Key, port.Value.Current)).OrderBy(static own => own.Port, StringComparer.Ordinal)];

    /// <summary>The certificates that agents last saw on their way to this node.</summary>
    public IReadOnlyList<SeenCertificate> Seen() => _witnesses.CountVotes();

    /// <summary>Middleware of the upstream port that records which certificate an agent saw. Only agents admitted for a new or resumed tunnel count.</summary>
    public async Task ObserveAsync(HttpContext context, RequestDelegate next)
    {
        await next(context);
        if (context.Features.Get<HttpPhase>()?.Offer is { } offer)
            Record(offer.Token, offer.RemoteAddress, ParseTime(context.Request.Headers[EndHeader]), ParseTime(context.Request.Headers[StartHeader]));
    }

    private PortCertificate Describe(string port, TlsMaterial material)
    {
        var now = _time.GetUtcNow();
        var roots = material.Roots.Select(static root => new RootAuthority(PrintableText.Of(root.Subject), root.NotAfter.ToUniversalTime()));
        return new(port, material.NotAfter) { WarnsAt = material.WarnsAt, Authority = roots.FirstOrDefault(root => root.EndsAt > now) };
    }

    private void OnRenewed(TunnelRenewal renewal)
    {
        var tunnel = renewal.Tunnel;
        _witnesses.MoveTunnel(renewal.Former, tunnel.Token);
        // The agent has probably tried the credential at another node, so only this report shows a replaced certificate here.
        // Without an ingress, however, it shows that other node's own certificate.
        if (renewal.CertificateEnd is { } end && !_witnesses.HasSeenOwn(tunnel.Token))
            Record(tunnel.Token, tunnel.Connection.RemoteAddress, end, renewal.CertificateStart);
    }

    private void Record(VerifiedToken token, string address, DateTimeOffset? reported, DateTimeOffset? start)
    {
        var own = _ports.GetValueOrDefault(ServerPort.Upstream.Name)?.Current.NotAfter;
        // A gateway may remove the header. Assume that the agent saw the port's own certificate,
        // so that one customer's TLS-inspecting proxy does not form the majority.
        reported ??= own;
        var end = reported is not null && reported == own ? SeenCertificate.Own : reported;
        _witnesses.Record(token, AgentHistory.HostOf(address), end, start);
    }

    private static DateTimeOffset? ParseTime(string? text) =>
        long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var seconds) && seconds <= DateTimeOffset.MaxValue.ToUnixTimeSeconds()
            ? DateTimeOffset.FromUnixTimeSeconds(seconds)
            : null;
}
