using Pico.Tunnel.Protocol;
using Pico.Tunnel.Sessions;

namespace Pico.Tests.Tunnel.Sessions;

/// <summary>Seeded properties of a session's log and of its wire.</summary>
public sealed class SessionBytesTests
{
    [Fact]
    public void Log_AfterAnyAppendsAndTrims_HasExactlyItsNewestBytes()
    {
        var (random, log, kept) = (TestSeed.CreateRandom(), new SessionLog(), new List<byte>());
        for (var step = 0; step < 3000; step++)
        {
            var bytes = new byte[random.Next(random.Next(4) == 0 ? 80_000 : 1_500)];
            random.NextBytes(bytes);
            var (needed, held) = (log.FindGrowth(bytes.Length), log.Held);
            var spare = random.Next(3) switch { 0 => 0, 1 => random.Next(needed + 1), _ => needed };
            var added = log.Append(bytes, spare);
            Assert.InRange(log.Held - held, 0, spare);
            Assert.True(added == bytes.Length || (spare < needed && log.Length >= SessionLog.FreeBytes));
            kept.AddRange(bytes.AsSpan(0, added));
            var dropped = random.Next(3) == 0 ? kept.Count : random.Next(kept.Count + 1);
            log.Trim(log.Start + dropped);
            kept.RemoveRange(0, dropped);

            var (skipped, read) = (random.Next(kept.Count + 1), new byte[kept.Count + 1]);
            Assert.Equal(kept[skipped..].ToArray(), read[..log.Read(log.Start + skipped, read)]);
        }

        log.Trim(long.MaxValue);
        Assert.Equal((0, 0), (log.Length, log.Held));
    }

    [Fact]
    public void Ticket_IsReadAsWritten_AndAnyDamageIsAProtocolViolationOrAnotherTicket()
    {
        var (random, buffer) = (TestSeed.CreateRandom(), new byte[SessionCodec.MaxTicket]);
        for (var round = 0; round < 2000; round++)
        {
            var note = new byte[random.Next(SessionCodec.MaxFirstToken + 1)];
            random.NextBytes(note);
            var ticket = new SessionTicket
            {
                Secret = new UInt128((ulong)random.NextInt64(), (ulong)random.NextInt64()),
                Number = (ulong)random.NextInt64(),
                Agent = new string('a', random.Next(MessageCodec.MaxName + 1)),
                FirstToken = note,
                Attempt = (uint)random.Next(3),
                IsMove = random.Next(2) == 0,
                Taken = random.NextInt64(),
                From = random.NextInt64(),
                Room = random.Next(),
            };
            var written = buffer[..SessionCodec.WriteTicket(buffer, ticket)];

            var read = SessionCodec.ReadTicket(written);
            Assert.Equal(note, read.FirstToken.ToArray());
            Assert.Equal(ticket, read with { FirstToken = ticket.FirstToken });

            written[random.Next(written.Length)] = (byte)random.Next(256);
            var failure = Record.Exception(() => read = SessionCodec.ReadTicket(written.AsSpan(0, random.Next(written.Length + 1))));
            Assert.True(failure is ProtocolViolationException || (failure is null && read is { Taken: >= 0, From: >= 0, Room: >= 0 }), failure?.ToString());
        }
    }

    [Fact]
    public void Progress_IsReadAsWritten_AndIsLongerOnlyForASenderThatWaits()
    {
        var (random, buffer) = (TestSeed.CreateRandom(), new byte[SessionCodec.MaxProgress]);
        for (var round = 0; round < 200; round++)
        {
            var progress = new SessionProgress(random.NextInt64(), random.NextInt64(), Urgent: random.Next(2) * random.NextInt64(1, long.MaxValue));
            var length = SessionCodec.WriteProgress(buffer, progress);

            Assert.Equal(progress.Urgent == 0 ? 16 : 24, length);
            Assert.Equal(progress, SessionCodec.ReadProgress(flags: 0, buffer.AsSpan(0, length)));
            Assert.Equal(progress with { Urgent = 0 }, SessionCodec.ReadProgress(flags: 0, buffer.AsSpan(0, random.Next(16, 24))));
        }
    }
}
