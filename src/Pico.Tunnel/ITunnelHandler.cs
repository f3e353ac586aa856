using Pico.Tunnel.Protocol;

namespace Pico.Tunnel;

/// <summary>
/// What a tunnel asks of its owner. Every method is called on the tunnel's reader: it returns at once and never throws
/// (an exception ends the tunnel as <see cref="TunnelError.Internal"/>).
/// </summary>
public interface ITunnelHandler
{
    /// <summary>
    /// The peer opens a stream. The owner calls <see cref="TunnelStream.Accept"/> or <see cref="TunnelStream.Refuse"/>, now or later;
    /// until then nothing can be read or written.
    /// </summary>
    void OnOpen(TunnelStream stream, StreamOpen open);

    /// <summary>The peer registers an endpoint. The owner answers, now or later, by <see cref="TunnelConnection.AnswerRegistration"/>.</summary>
    void OnRegister(TunnelConnection tunnel, Registration registration);

    /// <summary>The peer withdrew a registration. No new stream may be opened for it; streams that are open live on.</summary>
    void OnDeregister(TunnelConnection tunnel, uint registrationId)
    {
    }

    /// <summary>
    /// The peer revoked an accepted registration and opens no more streams for it. Open streams continue. Called only on a side that registers
    /// endpoints.
    /// </summary>
    void OnRegistrationEnded(TunnelConnection tunnel, uint registrationId, string reason)
    {
    }

    /// <summary>The peer has accepted a registration of this side, but does not do all that it asks for.</summary>
    void OnRegistrationWarning(TunnelConnection tunnel, uint registrationId, string warning)
    {
    }

    /// <summary>The peer will take no new streams; those that are open may finish. Called once at the most.</summary>
    void OnGoAway(TunnelConnection tunnel, TunnelError reason, string message)
    {
    }

    /// <summary>
    /// The peer offers a new credential. An owner that announces <see cref="TunnelHello.TakesRenewals"/> answers by <see cref="TunnelConnection.Renewals"/>.
    /// </summary>
    void OnRenew(TunnelConnection tunnel, Renewal renewal)
    {
    }

    /// <summary>The node was alone (<see cref="TunnelHello.IsAlone"/>), and has now met another node.</summary>
    void OnNodeJoined(TunnelConnection tunnel)
    {
    }

    /// <summary>The peer has become silent (<see cref="TunnelConnection.IsSilent"/>), or answers again. Unlike the others this is called by a timer.</summary>
    void OnSilenceChanged(TunnelConnection tunnel, bool isSilent)
    {
    }

    /// <summary>The tunnel has lost its connection, and waits <paramref name="patience"/> for another. A node may extend that wait.</summary>
    void OnConnectionLost(TunnelConnection tunnel, string reason, TimeSpan patience)
    {
    }

    /// <summary>The tunnel goes on over another connection. That may have replaced a silent one, without <see cref="OnConnectionLost"/>.</summary>
    void OnResumed(TunnelConnection tunnel)
    {
    }
}
