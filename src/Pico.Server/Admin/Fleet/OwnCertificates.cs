using System.Collections.Concurrent;
using System.Globalization;
using Microsoft.AspNetCore.Http;
using Pico.Model;
using Pico.Server.Node;
using Pico.Server.Tls;
using Pico.Server.Tunnels;
using Pico.Server.Tunnels.Http;

namespace Pico.Server.Admin.Fleet;

/// <summary>When the certificates end that clients and agents get on their way to this node. Any thread.</summary>
/// <remarks>The nodes can miss a renewal. So the alerts take the end of such a certificate for certain only if many tunnels have gone too.</remarks>
internal sealed class OwnCertificates
{
    /// <summary>In an agent's upgrade: when the certificate that it saw ends, in Unix seconds.</summary>
    private const string HeaderName = "Pico-Certificate-End";

    private readonly ConcurrentDictionary<string, PortTls> _ports = new();
    private readonly CertificateWitnesses _witnesses;

    /// <summary>Begins to follow the tunnels.</summary>
    public OwnCertificates(AgentTunnels tunnels, TimeProvider time)
    {
        _witnesses = new(time);
        tunnels.Added += tunnel => _witnesses.CountTunnel(tunnel.Token, +1);
        tunnels.Removed += tunnel => _witnesses.CountTunnel(tunnel.Token, -1);
    }

    /// <summary>Notes the TLS of a port, before the server starts.</summary>
    public void Add(string port, PortTls tls) => _ports[port] = tls;

    /// <summary>The certificates that its ports present now.</summary>
    public IReadOnlyList<PortCertificate> OfPorts() =>
        [.. _ports.Select(static port => new PortCertificate(port.Key, port.Value.Current.NotAfter)).OrderBy(static own => own.Port, StringComparer.Ordinal)];

    /// <summary>The certificates that agents last saw on their way to this node.</summary>
    public IReadOnlyList<SeenCertificate> Seen() => _witnesses.CountVotes();

    /// <summary>A step of the upstream port. It believes only agents that were admitted, for a new tunnel or to resume one.</summary>
    public async Task ObserveAsync(HttpContext context, RequestDelegate next)
    {
        await next(context);
        if (context.Features.Get<HttpPhase>()?.Offer is not { } offer)
            return;
        var own = _ports.GetValueOrDefault(ServerPort.Upstream.Name)?.Current.NotAfter;
        // Older agents do not say. They must still outvote the one customer whose proxy presents its own certificate.
        var reported = ParseEnd(context.Request.Headers[HeaderName]) ?? own;
        var end = reported is not null && reported == own ? SeenCertificate.Own : reported;
        _witnesses.Record(offer.Token, AgentHistory.HostOf(offer.RemoteAddress), end);
    }

    private static DateTimeOffset? ParseEnd(string? text) =>
        long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var seconds) && seconds <= DateTimeOffset.MaxValue.ToUnixTimeSeconds()
            ? DateTimeOffset.FromUnixTimeSeconds(seconds)
            : null;
}
