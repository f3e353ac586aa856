using Pico.Gossip.Membership;
using Pico.Gossip.Wire;

namespace Pico.Gossip.Core;

/// <summary>
/// Admits new node instances. A second-hand report only introduces an instance. It is up once it answers a ping from this node or a helper.
/// <code>
///   0 ms     ping ─────────────▶ instance, with this node's record, so that it learns of this node too
///   200 ms   ping again, and ask a helper to ping it; repeat after 400 ms and after 800 ms
///   2 s      forget it until it is reported again
/// </code>
/// This keeps stale reports from reviving a dead instance. Values that arrive with an introduction (the first sync brings all) are held back until
/// the answer. These pings are rate-limited and carry no other gossip, so many introductions cause little traffic.
/// </summary>
internal sealed partial class GossipCore
{
    private const int AnswersWithin = 2000;
    private const int AsksPerRound = 64;
    private const int AskRound = 20;

    private static readonly int[] Patience = [200, 400, 800, AnswersWithin - 1400];

    private readonly Introductions _introductions = new();
    private long _askAt;
    private long _joinBy = Never;

    /// <summary>When the next introduction ping or the join deadline is due.</summary>
    private long NextMeeting
    {
        get
        {
            var asking = Math.Max(_askAt, _introductions.NextDue);
            return _joinBy == Never ? asking : Math.Min(asking, _introductions.Count == 0 ? _now : _joinBy);
        }
    }

    /// <summary>Handles a second-hand report that an unknown instance is up.</summary>
    private void Introduce(MemberRecord record, uint incarnation)
    {
        if (_introductions.Find(record.Tag) is null && _table.Up.Count + _introductions.Count < MemberTable.MaxUp)
            _introductions.Add(new Peer(record, incarnation, Gate) { IsIntroduced = true }, _now);
    }

    /// <summary>Admits an introduced instance that has answered. Returns null if it was not introduced or is dead.</summary>
    private Peer? HearIntroduced(ulong tag, uint incarnation)
    {
        if (_introductions.Find(tag) is not { } introduced)
            return null;
        HearAlive(introduced.Record, incarnation, isFirstHand: true);
        return _table.Find(tag);
    }

    /// <summary>Admits an unknown instance after first-hand contact.</summary>
    private void Meet(MemberRecord record, uint incarnation)
    {
        if (_table.FindNode(record.Life.NodeId) is { } older)
        {
            if (older == Self)
            {
                BeExpelled(UpdateKind.Replaced);
                return;
            }

            End(older, UpdateKind.Replaced);
        }

        var peer = _introductions.Find(record.Tag) ?? new Peer(record, incarnation, Gate);
        _introductions.Remove(record.Tag);
        if (_table.Up.Count >= MemberTable.MaxUp)
            return;
        if (!peer.Record.Address.Equals(record.Address))
            peer.Relocate(record.Address); // it knows better than who told of it
        peer.Incarnation = incarnation;
        peer.IsIntroduced = false;
        Raise(peer);
    }

    /// <summary>Pings a bounded batch of due introductions and drops those that never answered.</summary>
    private void FollowIntroductions()
    {
        for (var asked = 0; _now >= _askAt && _introductions.TryTake(_now, out var introduction);)
        {
            if (introduction.Asked == Patience.Length)
            {
                _introductions.Remove(introduction.Peer.Tag);
                continue;
            }

            Ask(introduction);
            if (++asked == AsksPerRound)
                _askAt = _now + AskRound;
        }

        if (_introductions.Count == 0 || _now >= _joinBy)
            BeJoinedAfterMeeting();
    }

    private void Ask(Introduction introduction)
    {
        var peer = introduction.Peer;
        SendPing(peer, ++_number, UpdateKind.Alive, Self);
        if (introduction.Asked > 0)
        {
            foreach (var helper in RandomUp(1, except: null))
                AskHelper(helper, peer, ++_number);
        }

        _introductions.Return(introduction, _now + Patience[introduction.Asked++]);
    }

    /// <summary>After a complete sync, marks this node as joined once all introduced instances have answered or timed out.</summary>
    private void JoinAfterMeeting() => _joinBy = Math.Min(_joinBy, _now + AnswersWithin);

    private void BeJoinedAfterMeeting()
    {
        if (_joinBy == Never)
            return;
        _joinBy = Never;
        BeJoined();
    }
}
