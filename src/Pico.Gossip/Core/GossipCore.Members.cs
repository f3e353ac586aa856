using Pico.Gossip.Membership;
using Pico.Gossip.Wire;

namespace Pico.Gossip.Core;

/// <summary>
/// Tracks member states. Of two reports about an instance, the higher incarnation wins. Only the instance itself raises its incarnation. At equal
/// incarnations the worse state wins.
/// <code>
///                    ┌──── higher incarnation ────┐
///                    ▼                            │
///   introduced ──▶ Alive ──── not reached ──▶ Suspect ── time is up ──▶ Failed ── higher incarnation ──▶ Alive
///                    └──────────┬─────────────────┴──────────────────────┘
///                               └── left · replaced by a newer instance · declared dead ──▶ permanently dead
/// </code>
/// A reported failure only starts this node's own suspicion timer, so a healed partition takes no member down again. If a failed or unknown instance
/// is reported alive, this node pings it first, so stale reports cannot revive it.
/// </summary>
internal sealed partial class GossipCore
{
    private const int ContradictionInterval = 1000;
    private const int ValuesKept = 15 * 60 * 1000;
    private const long FailedKept = 24 * 3600 * 1000;

    private readonly List<Peer> _suspects = [];
    private readonly HashSet<ulong> _declared = [];

    /// <summary>Declares an instance dead at the next tick, which becomes due at once. Returns false for this node's own instance.</summary>
    public bool DeclareDead(NodeLife life) => life != Self.Record.Life && _declared.Add(MemberUpdate.TagOf(life));

    private void EndDeclared()
    {
        foreach (var tag in _declared)
            HearEnd(tag, UpdateKind.Declared);
        _declared.Clear();
    }

    /// <summary>Handles a report that an instance is up, from the instance itself (<paramref name="isFirstHand"/>) or from another member.</summary>
    internal void HearAlive(MemberRecord record, uint incarnation, bool isFirstHand)
    {
        if (record.Tag == Self.Tag)
        {
            if (incarnation > Self.Incarnation)
                Refute(incarnation);
        }
        else if (!record.IsCompatible)
        {
            _counters.Drop(PacketDrop.Malformed);
        }
        else if (_table.Find(record.Tag) is { } known)
        {
            HearIncarnation(known, incarnation);
        }
        else if (_graves.Find(record.Tag) is { } grave && (grave.IsFinal || incarnation <= grave.Incarnation))
        {
            Notice(grave.End, record.Tag, grave.Incarnation);
        }
        else if (_options.Anchor?.Judge(record.Life) == LifeStanding.Over)
        {
            HearEnd(record.Tag, UpdateKind.Declared);
        }
        else if (_table.FindNode(record.Life.NodeId) is { } other && other.Record.Life.Start >= record.Life.Start)
        {
            HearEnd(record.Tag, UpdateKind.Replaced);
        }
        else if (isFirstHand)
        {
            Meet(record, incarnation);
        }
        else
        {
            Introduce(record, incarnation);
        }
    }

    /// <summary>
    /// Handles a report that a member is up at this incarnation. A failed member recovers only by a first-hand report with a higher incarnation.
    /// </summary>
    private void HearIncarnation(Peer peer, uint incarnation, bool isFirstHand = false)
    {
        if (!peer.IsUp && !(isFirstHand && incarnation > peer.Incarnation))
        {
            Contradict(peer);
            return;
        }

        if (peer == Self || incarnation <= peer.Incarnation)
            return;
        peer.Incarnation = incarnation;
        if (!peer.IsUp)
        {
            Raise(peer);
            return;
        }

        if (peer.Member.State == MemberState.Suspect)
        {
            peer.Member.State = MemberState.Alive;
            _suspects.Remove(peer);
        }

        _table.Rehash(peer);
        Tell(UpdateKind.Alive, peer);
    }

    /// <summary>Marks a new or recovered member as up.</summary>
    private void Raise(Peer peer)
    {
        if (_options.Anchor?.Judge(peer.Record.Life) == LifeStanding.Over)
        {
            HearEnd(peer.Tag, UpdateKind.Declared);
            return;
        }

        _hasMet = true;
        _graves.Open(peer.Tag);
        peer.Member.State = MemberState.Alive;
        peer.HotRounds = 0;
        _table.Add(peer);
        _output.MemberUp(peer.Member);
        for (var position = 0; position < peer.Log.Length; position++)
        {
            if (peer.Log.IsLive(position))
                _output.ValueSet(peer.Member, peer.Log.Key(position), peer.Log.Value(position));
        }

        Tell(UpdateKind.Alive, peer);
    }

    /// <summary>Pings a failed member that was reported alive. If it is still failed at the next report, corrects the sender.</summary>
    private void Contradict(Peer peer)
    {
        var since = _now - peer.ContradictedAt;
        if (since < ContradictionInterval)
            return;
        peer.ContradictedAt = _now;
        Ping(peer, PingKind.Notice, UpdateKind.Failed, peer);
        foreach (var helper in RandomUp(1, except: peer))
            AskHelper(helper, peer, ++_number);
        if (since < 10 * ContradictionInterval)
            Notice(UpdateKind.Failed, peer.Tag, peer.Incarnation);
    }

    /// <summary>Handles a report that a member is unreachable.</summary>
    private void HearSuspect(ulong tag, uint incarnation)
    {
        if (tag == Self.Tag)
        {
            if (incarnation >= Self.Incarnation)
                Refute(incarnation);
        }
        else if (_table.Find(tag) is { IsUp: true } peer && incarnation >= peer.Incarnation)
        {
            Suspect(peer, incarnation, isOwn: false);
        }
    }

    private void HearFailed(ulong tag, uint incarnation)
    {
        if (tag == Self.Tag || _table.Find(tag) is { IsUp: true })
            HearSuspect(tag, incarnation);
        else if (_table.Find(tag) is { } failed)
            failed.Incarnation = Math.Max(failed.Incarnation, incarnation);
        else
            _graves.Bury(tag, UpdateKind.Failed, incarnation);
    }

    private void Suspect(Peer peer, uint incarnation, bool isOwn)
    {
        if (peer.Member.State == MemberState.Suspect && incarnation == peer.Incarnation)
        {
            if (isOwn && peer.RetryAt == 0)
                peer.RetryAt = _now;
            return;
        }

        if (peer.Member.State == MemberState.Alive)
            _suspects.Add(peer);
        peer.Member.State = MemberState.Suspect;
        peer.Incarnation = incarnation;
        peer.GiveUpAt = _now + (long)(_options.SuspicionTimeout * _health.Factor);
        peer.RetryAt = isOwn ? _now : 0;
        if (isOwn)
            _counters.Suspected();
        _table.Rehash(peer);
        Tell(UpdateKind.Suspect, peer);
    }

    /// <summary>Refutes a report about this node by announcing a higher incarnation.</summary>
    private void Refute(uint incarnation)
    {
        Self.Incarnation = Math.Max(Self.Incarnation, incarnation) + 1;
        _table.Rehash(Self);
        _counters.Refuted();
        _health.Worse();
        Tell(UpdateKind.Alive, Self);
    }

    private void GiveUp(Peer peer)
    {
        peer.Member.State = MemberState.Dead;
        peer.DownSince = _now;
        peer.ContradictedAt = _now;
        _table.Fail(peer);
        _output.MemberDown(peer.Member, MemberDownReason.Failed);
        Miss(peer);
        Tell(UpdateKind.Failed, peer);
        if (_table.Failed.Count > MemberTable.MaxFailed)
            Bury(_table.Failed[0]);
    }

    /// <summary>Handles a report that an instance is permanently dead.</summary>
    private void HearEnd(ulong tag, UpdateKind kind)
    {
        _introductions.Remove(tag);
        if (tag == Self.Tag)
        {
            if (!_isLeaving)
                BeExpelled(kind);
            return;
        }

        if (_table.Find(tag) is { } peer)
        {
            End(peer, kind);
        }
        else if (_graves.Find(tag) is not { IsFinal: true })
        {
            _graves.Bury(tag, kind, 0);
            _broadcasts.Add(kind, tag, 0, record: null);
            ScheduleGossip();
        }
    }

    private void End(Peer peer, UpdateKind kind)
    {
        var wasUp = peer.IsUp;
        _suspects.Remove(peer);
        peer.Member.State = kind == UpdateKind.Left ? MemberState.Left : MemberState.Dead;
        _table.Remove(peer);
        _graves.Bury(peer.Tag, kind, peer.Incarnation);
        if (wasUp)
        {
            _output.MemberDown(peer.Member, ReasonOf(kind));
            Miss(peer);
        }

        Tell(kind, peer);
    }

    private void BeExpelled(UpdateKind kind)
    {
        HasEnded = true;
        _output.Expelled(ReasonOf(kind));
    }

    private void ForgetFailed()
    {
        for (var i = _table.Failed.Count - 1; i >= 0; i--)
        {
            var peer = _table.Failed[i];
            if (_now - peer.DownSince > FailedKept)
                Bury(peer);
            else if (_now - peer.DownSince > ValuesKept && peer.Log.Version > 0)
                peer.Log = new();
        }
    }

    private void Bury(Peer failed)
    {
        _table.Remove(failed);
        _graves.Bury(failed.Tag, UpdateKind.Failed, failed.Incarnation);
    }

    private void Tell(UpdateKind kind, Peer peer)
    {
        _broadcasts.Add(kind, peer.Tag, peer.Incarnation, peer.Record);
        ScheduleGossip();
    }

    private static MemberDownReason ReasonOf(UpdateKind kind) => kind switch
    {
        UpdateKind.Left => MemberDownReason.Left,
        UpdateKind.Replaced => MemberDownReason.Replaced,
        UpdateKind.Declared => MemberDownReason.Declared,
        _ => MemberDownReason.Failed,
    };
}
