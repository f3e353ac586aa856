namespace Pico.Agent.Tunnels;

/// <summary>
/// The nodes that this agent holds tunnels to. From any thread.
/// A tunnel that is silent keeps no other from its node: that node may have restarted, and a refusal there would cost a handshake.
/// </summary>
internal sealed class HeldNodes
{
    private readonly Lock _lock = new();
    private readonly List<TunnelSession> _sessions = [];

    /// <summary>Notes the session's node; false if a tunnel to it answers already, and that is not accepted.</summary>
    public bool TryHold(TunnelSession session, bool acceptsDuplicate)
    {
        lock (_lock)
        {
            if (!acceptsDuplicate && Snapshot().Contains(session.Tunnel.Remote.Id, StringComparer.Ordinal))
                return false;
            _sessions.Add(session);
            return true;
        }
    }

    /// <summary>True if an older tunnel holds the session's node too.</summary>
    public bool IsDuplicate(TunnelSession session)
    {
        lock (_lock)
            return _sessions.TakeWhile(older => older != session).Any(older => older.Tunnel.Remote.Id == session.Tunnel.Remote.Id);
    }

    /// <summary>How many tunnels were opened at <paramref name="server"/>.</summary>
    public int CountAt(int server)
    {
        lock (_lock)
            return _sessions.Count(session => session.Way.Server == server && !session.Tunnel.IsSilent);
    }

    /// <summary>Idempotent.</summary>
    public void Release(TunnelSession session)
    {
        lock (_lock)
            _sessions.Remove(session);
    }

    /// <summary>The nodes that a new tunnel should avoid.</summary>
    public string[] Snapshot()
    {
        lock (_lock)
            return [.. _sessions.Where(static session => !session.Tunnel.IsSilent).Select(static session => session.Tunnel.Remote.Id).Distinct()];
    }
}
