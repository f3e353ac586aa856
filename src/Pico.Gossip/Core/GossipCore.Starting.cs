using System.Net;
using Pico.Gossip.Wire;

namespace Pico.Gossip.Core;

/// <summary>
/// Lets a node join whose clock is behind that of its last run. Of two runs the one with the later start counts, so the others would refuse it. They tell it
/// the start that they know, and it takes a later one. Only a newcomer does that: a member that another process has replaced stays replaced.
/// </summary>
internal sealed partial class GossipCore
{
    /// <summary>After this time a node can only follow a run at its own address. A run elsewhere may really be the later one.</summary>
    private const int NewFor = 60_000;

    private const int MaxStep = 1000;

    private readonly long _startedAt;
    private IPEndPoint? _greetFirst;
    private bool _hasMet;

    /// <summary>Writes the run that would displace <paramref name="newcomer"/>. False if none is known.</summary>
    private bool WriteLaterStart(ref PayloadWriter writer, MemberRecord newcomer)
    {
        if (_table.FindNode(newcomer.Life.NodeId) is not { } known || known == Self || known.Record.Life.Start <= newcomer.Life.Start)
            return false;
        writer.Begin(Section.LaterStart);
        MemberUpdate.WriteRecord(ref writer, known.Record, known.Incarnation);
        return writer.End();
    }

    // A node without join targets greets nobody: it is greeted, and learns of its last run after its answer.
    private void TellLaterStart(MemberRecord newcomer)
    {
        Span<byte> buffer = stackalloc byte[MaxPayload];
        var writer = Open(buffer);
        if (WriteLaterStart(ref writer, newcomer))
            _output.Send(newcomer.Address, newcomer.Tag, writer.Written);
    }

    /// <summary>True if the packet made this node take a later start. It has another tag then, and the rest of the packet is not for it.</summary>
    private bool TryMoveStart(ReadOnlySpan<byte> payload, IPEndPoint from)
    {
        if (_isLeaving || (_joined && _hasMet))
            return false;
        var reader = new PayloadReader(payload);
        while (reader.Next(out var section, out var body))
        {
            if (section != Section.LaterStart || MemberUpdate.ReadRecord(ref body, out _) is not { } last || !MayFollow(last))
                continue;

            // At random, so that two runs which follow the same one differ.
            _table.RenameSelf(last.Life with { Start = last.Life.Start + _random.Next(1, MaxStep) });
            _broadcasts.Add(UpdateKind.Alive, Self.Tag, Self.Incarnation, Self.Record);
            (_greetFirst, _greetAt) = (from, _now);
            return true;
        }

        return false;
    }

    private bool MayFollow(MemberRecord last) =>
        last.Life.NodeId == Self.Record.Life.NodeId
        && last.Life.Start > Self.Record.Life.Start
        && last.Life.Start < DateTimeOffset.MaxValue.ToUnixTimeMilliseconds() - MaxStep
        && (_now - _startedAt < NewFor || last.Address.Equals(Self.Record.Address));
}
