using System.Collections.Concurrent;
using System.Globalization;
using Microsoft.AspNetCore.Http;
using Pico.Model;
using Pico.Options.Customers;
using Pico.Server.Node;
using Pico.Server.Tls;
using Pico.Server.Upstreams.Restarts;

namespace Pico.Server.Admin.Fleet;

/// <summary>When the certificates end that clients and agents get on their way to this node. Any thread.</summary>
/// <remarks>The nodes can miss a renewal. So the alerts take the end of such a certificate for certain only if many tunnels have gone too.</remarks>
internal sealed class OwnCertificates(TimeProvider time)
{
    /// <summary>In an agent's upgrade: when the certificate that it saw ends, in Unix seconds.</summary>
    private const string HeaderName = "Pico-Certificate-End";

    private const int MaxWitnesses = 10_000;

    /// <summary>Customers' proxies can each present their own certificate, and only the most common and the latest matter.</summary>
    private const int MaxReported = 8;

    private readonly ConcurrentDictionary<string, PortTls> _ports = new();

    // By the credential's hash. A sighting outlasts its tunnel, since an ended certificate keeps the agents out.
    private readonly RecentMap<SeenCertificate> _seen = new(MaxWitnesses);

    /// <summary>Notes the TLS of a port, before the server starts.</summary>
    public void Add(string port, PortTls tls) => _ports[port] = tls;

    /// <summary>The certificates that its ports present now.</summary>
    public IReadOnlyList<PortCertificate> OfPorts() =>
        [.. _ports.Select(static port => new PortCertificate(port.Key, port.Value.Current.NotAfter)).OrderBy(static own => own.Port, StringComparer.Ordinal)];

    /// <summary>The certificates that agents last saw on their way to this node.</summary>
    public IReadOnlyList<SeenCertificate> Seen()
    {
        var all = ClusterHealth.Join(_seen.Values);
        return [.. all.OrderByDescending(static s => s.Witnesses).Take(MaxReported).Union(all.OrderByDescending(static s => s.SeenAt).Take(MaxReported))];
    }

    /// <summary>A step of the upstream port. It believes only agents that were admitted, for a new tunnel or to resume one.</summary>
    public async Task ObserveAsync(HttpContext context, RequestDelegate next)
    {
        await next(context);
        if (context.Response.StatusCode != StatusCodes.Status101SwitchingProtocols)
            return;
        var own = _ports.GetValueOrDefault(ServerPort.Upstream.Name)?.Current.NotAfter;
        // Older agents do not say. They must still outvote the one customer whose proxy presents its own certificate.
        var reported = ParseEnd(context.Request.Headers[HeaderName]) ?? own;
        var witness = CustomerSecret.Hash(context.Request.Headers.Authorization.ToString());
        if (reported is null)
        {
            _seen.Remove(witness);
            return;
        }

        var (end, former) = (reported == own ? SeenCertificate.Own : reported.Value, _seen.Find(witness));
        _seen.Set(witness, new SeenCertificate(end, time.GetUtcNow(), Witnesses: 1) { Replaces = former?.EndsAt == end ? former.Replaces : former?.EndsAt });
    }

    private static DateTimeOffset? ParseEnd(string? text) =>
        long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var seconds) && seconds <= DateTimeOffset.MaxValue.ToUnixTimeSeconds()
            ? DateTimeOffset.FromUnixTimeSeconds(seconds)
            : null;
}
