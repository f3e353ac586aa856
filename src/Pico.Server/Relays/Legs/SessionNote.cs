using System.Buffers.Binary;
using System.Security.Cryptography;
using Pico.Server.Auth;

namespace Pico.Server.Relays.Legs;

/// <summary>
/// What the client's node notes when a session begins. Nodes store nothing, so the forwarder keeps the note and states it in each resume.
/// It cannot change it, since the hash that the agent compares covers it (<see cref="Seal"/>). Pure.
/// </summary>
/// <param name="Token">What can withdraw the first token: its fingerprint, names and cut-off. Null for an anonymous client.</param>
/// <param name="IdleTimeout">The session's idle time-out. A later node may have no route that tells it.</param>
internal sealed record SessionNote(VerifiedToken? Token, TimeSpan IdleTimeout)
{
    /// <summary>What a ticket has room for.</summary>
    private const int MaxLength = 1024;

    private const byte Version = 1;

    /// <summary>What a splice's timer can take. An agent may accept any note, so the hash does not vouch for that.</summary>
    private static readonly TimeSpan MaxIdleTimeout = TimeSpan.FromDays(196);

    /// <summary>Reads what <see cref="Write"/> wrote; null if it is something else.</summary>
    public static SessionNote? Read(ReadOnlyMemory<byte> written)
    {
        using var reader = new BinaryReader(new MemoryStream(written.ToArray()));
        try
        {
            if (reader.ReadByte() != Version)
                return null;
            var (idleTimeout, cutOff, fingerprint) = (TimeSpan.FromTicks(reader.ReadInt64()), reader.ReadInt64(), reader.ReadString());
            var names = new List<string>();
            while (reader.BaseStream.Position < written.Length)
                names.Add(reader.ReadString());
            var token = new VerifiedToken
            {
                Identity = "",
                Endpoints = EndpointPatterns.None,
                Fingerprint = fingerprint,
                Names = [.. names],
                CutOffAt = cutOff == 0 ? null : new DateTimeOffset(cutOff, TimeSpan.Zero),
            };
            return idleTimeout < TimeSpan.Zero || idleTimeout > MaxIdleTimeout ? null : new(fingerprint.Length == 0 ? null : token, idleTimeout);
        }
        catch (Exception exception) when (exception is IOException or FormatException or ArgumentOutOfRangeException)
        {
            return null;
        }
    }

    /// <summary>The secret that the agent gets. It is the same only for the same session, client, endpoint, destination and note.</summary>
    /// <param name="secret">The forwarder's secret.</param>
    /// <param name="endpointId">The endpoint, in lower case.</param>
    /// <param name="caller">The client.</param>
    /// <param name="note">What <see cref="Write"/> gave for the first leg.</param>
    public static UInt128 Seal(UInt128 secret, string endpointId, in TcpCaller caller, ReadOnlySpan<byte> note)
    {
        using var input = new MemoryStream();
        using var writer = new BinaryWriter(input);
        writer.Write((ulong)(secret >> 64));
        writer.Write((ulong)secret);
        writer.Write(endpointId);
        writer.Write(caller.Destination ?? "");
        writer.Write(caller.Token?.Principal ?? "");
        writer.Write(note);
        return BinaryPrimitives.ReadUInt128BigEndian(SHA256.HashData(input.ToArray()));
    }

    /// <summary>The bytes for the ticket. Null if the token's names do not fit: their revocation would miss the session.</summary>
    public byte[]? Write()
    {
        using var output = new MemoryStream();
        using var writer = new BinaryWriter(output);
        writer.Write(Version);
        writer.Write(IdleTimeout.Ticks);
        writer.Write(Token?.CutOffAt?.UtcTicks ?? 0);
        writer.Write(Token?.Fingerprint ?? "");
        foreach (var name in (Token?.Names ?? []).Distinct())
            writer.Write(name);
        return output.Length <= MaxLength ? output.ToArray() : null;
    }
}
