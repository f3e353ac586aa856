using System.Collections.Concurrent;
using Pico.Model;
using Pico.Server.Tls;

namespace Pico.Server.Admin.Fleet;

/// <summary>When the certificates end that clients and agents get on their way to this node. Any thread.</summary>
internal sealed class OwnCertificates
{
    private readonly ConcurrentDictionary<string, PortTls> _ports = new();

    /// <summary>Notes the TLS of a port, before the server starts.</summary>
    public void Add(string port, PortTls tls) => _ports[port] = tls;

    /// <summary>The certificates that its ports present now.</summary>
    public IReadOnlyList<PortCertificate> OfPorts() =>
        [.. _ports.Select(static port => new PortCertificate(port.Key, port.Value.Current.NotAfter)).OrderBy(static own => own.Port, StringComparer.Ordinal)];
}
