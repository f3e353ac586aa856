using System.Net;
using Pico.Tunnel;

namespace Pico.Agent.Dialing;

/// <summary>Connects to some server of those that are configured.</summary>
internal interface ITunnelDialer
{
    /// <summary>Whether its connections use small segments.</summary>
    SegmentSize Segments { get; }

    /// <summary>Reads the credential as it is now. Throws <see cref="TunnelException"/> when there is none.</summary>
    Task<Credential> ReadCredentialAsync(CancellationToken cancellationToken);

    /// <summary>Gives a transport that is ready for a new tunnel's handshake. Throws <see cref="TunnelException"/> with the reason in words.</summary>
    /// <param name="credential">What it shows to the server.</param>
    /// <param name="mode">How long it waits.</param>
    /// <param name="among">The servers that it tries, in this order, by their places among those that are configured. Null for all, in turn.</param>
    /// <param name="cancellationToken">Ends the dial.</param>
    Task<DialedTransport> DialAsync(Credential credential, DialMode mode, int[]? among, CancellationToken cancellationToken);

    /// <summary>Dials for a resume, with <paramref name="credential"/>. It begins <paramref name="skipped"/> addresses after <paramref name="home"/>.</summary>
    Task<DialedTransport> RedialAsync(Credential credential, DialWay home, int skipped, DialMode mode, CancellationToken cancellationToken);
}

/// <summary>Where a connection was made.</summary>
/// <param name="Server">The server's place among those that are configured.</param>
/// <param name="Address">The address of that server, or of its proxy.</param>
internal readonly record struct DialWay(int Server, IPAddress Address);

/// <summary>A transport to a server that took the credential.</summary>
internal readonly record struct DialedTransport(TunnelTransport Transport, Credential Credential)
{
    /// <summary>Where it was made.</summary>
    public DialWay Way { get; init; }

    /// <summary>After a dial for a resume: whether the tunnel's own address has refused the connection. Null if the dial did not ask it.</summary>
    public bool? IsHomeRefused { get; init; }
}
