using System.Buffers.Binary;
using System.Security.Cryptography;
using Pico.Server.Auth;
using Pico.Server.Auth.Claims;

namespace Pico.Server.Relays.Legs;

/// <summary>
/// State that the client's node creates when a session begins. Nodes store nothing, so the forwarder repeats the note in each resume.
/// The forwarder cannot alter the note, because the hash that the agent compares covers it (<see cref="Seal"/>). Has no side effects.
/// </summary>
/// <param name="Token">What is needed to detect the first token's revocation, or its expiry if it has <c>pico.cutOff</c>. Null for an anonymous client.</param>
/// <param name="IdleTimeout">The session's idle time-out. A later node may have no route to read it from.</param>
internal sealed record SessionNote(VerifiedToken? Token, TimeSpan IdleTimeout)
{
    /// <summary>The largest note that fits in a ticket, in bytes.</summary>
    private const int MaxLength = 1024;

    private const byte Version = 1;

    /// <summary>The most that the relay's idle timer supports. <c>Read</c> checks this limit, because a rogue agent could accept a forged value.</summary>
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

    /// <summary>Returns the secret sent to the agent: a hash of the arguments, so that a resume for another client, target or saved state fails.</summary>
    /// <param name="secret">The forwarder's secret.</param>
    /// <param name="endpointId">The endpoint, in lower case.</param>
    /// <param name="caller">The client.</param>
    /// <param name="note">The result of <see cref="Write"/> for the first leg.</param>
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

    /// <summary>
    /// Serializes this state for the ticket. Returns null if the names by which the token can be revoked do not fit, as a revocation could miss the session.
    /// </summary>
    public byte[]? Write()
    {
        using var output = new MemoryStream();
        using var writer = new BinaryWriter(output);
        writer.Write(Version);
        writer.Write(IdleTimeout.Ticks);
        writer.Write(Token?.CutOffAt?.UtcTicks ?? 0);
        writer.Write(Token?.Fingerprint ?? "");
        string[] names = Token is { KeyFingerprint.Length: > 0 } ? [.. Token.Names, Token.KeyFingerprint] : Token?.Names ?? [];
        foreach (var name in names.Distinct())
            writer.Write(name);
        return output.Length <= MaxLength ? output.ToArray() : null;
    }
}
