using System.Buffers.Text;
using System.Diagnostics.CodeAnalysis;
using System.Security.Cryptography;
using System.Text;
using Pico.Model.Customers;

namespace Pico.Server.Upstreams.Access;

/// <summary>
/// A record's <c>clients</c>, hashed for other nodes. A list can have 32 KB, but its hashes always fit into one gossip value.
/// <code>
///   0 (1) │ salt (8) │ for each item: the start of the SHA-256 of salt and item (7)
/// </code>
/// Only nodes know the salt, so nobody can search for an account's name that has the hash of a listed one.
/// The first byte is not a valid protocol number, so the value cannot be mistaken for a route.
/// </summary>
internal sealed class ClientHashes
{
    private const int SaltAt = 1;
    private const int SaltLength = 8;
    private const int HashesAt = SaltAt + SaltLength;
    private const int HashLength = 7;

    // The process has one salt, so an unchanged list yields the same value, which gossip does not resend.
    private static readonly byte[] OwnSalt = RandomNumberGenerator.GetBytes(SaltLength);

    private readonly byte[] _value;
    private volatile string? _lastAdmitted; // saves hashing, since most endpoints have one account

    private ClientHashes(byte[] value) => _value = value;

    /// <summary>The wire format.</summary>
    public ReadOnlySpan<byte> Value => _value;

    /// <summary>The hashes of <paramref name="items"/>, which are at most <see cref="CustomerClients.MaxItems"/>.</summary>
    public static ClientHashes Of(IReadOnlyList<string> items)
    {
        var value = new byte[HashesAt + (items.Count * HashLength)];
        OwnSalt.CopyTo(value, SaltAt);
        for (var i = 0; i < items.Count; i++)
            Hash(OwnSalt, items[i], value.AsSpan(HashesAt + (i * HashLength), HashLength));
        return new(value);
    }

    /// <summary>Reads a <see cref="Value"/>. A malformed value admits nobody.</summary>
    public static ClientHashes Read(ReadOnlySpan<byte> value) =>
        value is [0, ..] && value.Length >= HashesAt && (value.Length - HashesAt) % HashLength == 0 ? new(value.ToArray()) : Of([]);

    /// <summary>Reads what <see cref="ToString"/> wrote. Null for null.</summary>
    [return: NotNullIfNotNull(nameof(text))]
    public static ClientHashes? Parse(string? text) => text is null ? null : Read(Base64Url.IsValid(text) ? Base64Url.DecodeFromChars(text) : []);

    /// <summary>As <see cref="CustomerClients.Admit"/>. Allocates nothing.</summary>
    public bool Admit(string account)
    {
        if (account == _lastAdmitted)
            return true;
        var slash = account.IndexOf('/', StringComparison.Ordinal);
        Span<char> wildcard = stackalloc char[slash + 2];
        account.AsSpan(0, slash + 1).CopyTo(wildcard);
        wildcard[^1] = '*';
        if (!Has(account) && !Has(wildcard))
            return false;
        _lastAdmitted = account;
        return true;
    }

    /// <summary>The value in base64url.</summary>
    public override string ToString() => Base64Url.EncodeToString(_value);

    private static void Hash(ReadOnlySpan<byte> salt, ReadOnlySpan<char> item, Span<byte> target)
    {
        Span<byte> salted = stackalloc byte[SaltLength + Encoding.UTF8.GetByteCount(item)];
        salt.CopyTo(salted);
        Encoding.UTF8.GetBytes(item, salted[SaltLength..]);
        Span<byte> whole = stackalloc byte[SHA256.HashSizeInBytes];
        SHA256.HashData(salted, whole);
        whole[..HashLength].CopyTo(target);
    }

    private bool Has(ReadOnlySpan<char> item)
    {
        Span<byte> hash = stackalloc byte[HashLength];
        Hash(_value.AsSpan(SaltAt, SaltLength), item, hash);
        for (var at = HashesAt; at < _value.Length; at += HashLength)
        {
            if (hash.SequenceEqual(_value.AsSpan(at, HashLength)))
                return true;
        }

        return false;
    }
}
