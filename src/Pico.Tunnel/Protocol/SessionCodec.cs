using System.Buffers.Binary;

namespace Pico.Tunnel.Protocol;

/// <summary>Encodes and decodes session tickets and PROGRESS. <see cref="MessageCodec"/> handles ordinary streams.</summary>
internal static class SessionCodec
{
    /// <summary>The greatest length of <see cref="SessionTicket.FirstToken"/>.</summary>
    public const int MaxFirstToken = 1024;

    /// <summary>The greatest length of a ticket as this implementation writes it.</summary>
    public const int MaxTicket = 128 + MessageCodec.MaxName + MaxFirstToken;

    /// <summary>The greatest length of PROGRESS's payload as this implementation writes it.</summary>
    public const int MaxProgress = ProgressLength + sizeof(long);

    /// <summary>The flag of PROGRESS for <see cref="SessionProgress.AsksToMove"/>.</summary>
    public const byte MoveFlag = 0x01;

    private const int ProgressLength = 2 * sizeof(long);

    private static class TicketField
    {
        public const byte Secret = 1, Number = 2, Agent = 3, FirstToken = 4, Attempt = 5, IsMove = 6, Taken = 7, From = 8, Room = 9;
        public const byte IsReset = 10, Patience = 11, FollowsOutage = 12;
    }

    public static int WriteTicket(Span<byte> target, SessionTicket ticket)
    {
        var fields = new FieldWriter(target);
        fields.UInt128(TicketField.Secret, ticket.Secret);
        if (ticket.Number != 0)
            fields.UInt64(TicketField.Number, ticket.Number);
        fields.Text(TicketField.Agent, ticket.Agent, MessageCodec.MaxName);
        if (!ticket.FirstToken.IsEmpty)
            fields.Bytes(TicketField.FirstToken, ticket.FirstToken.Span);
        if (ticket.Attempt != 0)
            fields.UInt32(TicketField.Attempt, ticket.Attempt);
        fields.Flag(TicketField.IsMove, ticket.IsMove);
        if (ticket.Taken != 0)
            fields.UInt64(TicketField.Taken, (ulong)ticket.Taken);
        if (ticket.From != 0)
            fields.UInt64(TicketField.From, (ulong)ticket.From);
        if (ticket.Room != 0)
            fields.UInt32(TicketField.Room, (uint)ticket.Room);
        fields.Flag(TicketField.IsReset, ticket.IsReset);
        if (ticket.Patience > TimeSpan.Zero)
            fields.UInt32(TicketField.Patience, (uint)ticket.Patience.TotalMilliseconds);
        fields.Flag(TicketField.FollowsOutage, ticket.FollowsOutage);
        return fields.Length;
    }

    public static SessionTicket ReadTicket(ReadOnlySpan<byte> value)
    {
        var (secret, number, agent, firstToken) = (UInt128.Zero, 0UL, "", Array.Empty<byte>());
        var (attempt, isMove, taken, from, room) = (0U, false, 0L, 0L, 0);
        var (isReset, patience, followsOutage) = (false, TimeSpan.Zero, false);
        var fields = new FieldReader(value);
        while (fields.Next())
        {
            switch (fields.Field)
            {
                case TicketField.Secret: secret = fields.UInt128(); break;
                case TicketField.Number: number = fields.UInt64(); break;
                case TicketField.Agent: agent = fields.Text(MessageCodec.MaxName); break;
                case TicketField.FirstToken: firstToken = fields.Bytes(MaxFirstToken).ToArray(); break;
                case TicketField.Attempt: attempt = fields.UInt32(); break;
                case TicketField.IsMove: isMove = fields.Flag(); break;
                case TicketField.Taken: taken = Position(fields.UInt64()); break;
                case TicketField.From: from = Position(fields.UInt64()); break;
                case TicketField.Room: room = (int)Math.Min(fields.UInt32(), int.MaxValue); break;
                case TicketField.IsReset: isReset = fields.Flag(); break;
                case TicketField.Patience: patience = TimeSpan.FromMilliseconds(fields.UInt32()); break;
                case TicketField.FollowsOutage: followsOutage = fields.Flag(); break;
            }
        }

        return new SessionTicket
        {
            Secret = secret,
            Number = number,
            Agent = agent,
            FirstToken = firstToken,
            Attempt = attempt,
            IsMove = isMove,
            Taken = taken,
            From = from,
            Room = room,
            IsReset = isReset,
            Patience = patience,
            FollowsOutage = followsOutage,
        };
    }

    public static int WriteProgress(Span<byte> target, SessionProgress progress)
    {
        BinaryPrimitives.WriteInt64BigEndian(target, progress.Taken);
        BinaryPrimitives.WriteInt64BigEndian(target[sizeof(long)..], progress.End);
        BinaryPrimitives.WriteInt64BigEndian(target[ProgressLength..], progress.Urgent);
        return progress.Urgent == 0 ? ProgressLength : MaxProgress;
    }

    public static SessionProgress ReadProgress(byte flags, ReadOnlySpan<byte> payload) => payload.Length < ProgressLength
        ? throw new ProtocolViolationException($"PROGRESS has {payload.Length} bytes instead of {ProgressLength}")
        : new(
            Position(BinaryPrimitives.ReadUInt64BigEndian(payload)),
            Position(BinaryPrimitives.ReadUInt64BigEndian(payload[sizeof(long)..])),
            AsksToMove: (flags & MoveFlag) != 0,
            Urgent: payload.Length < MaxProgress ? 0 : Position(BinaryPrimitives.ReadUInt64BigEndian(payload[ProgressLength..])));

    private static long Position(ulong value) => (long)Math.Min(value, long.MaxValue);
}
