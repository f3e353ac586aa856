using System.Buffers;
using System.Buffers.Text;
using System.IO.Hashing;
using System.Security.Cryptography;
using System.Text;
using Pico.Server.Auth;
using Pico.Server.Auth.Claims;
using Pico.Server.Proxy.Requests;
using Pico.Server.Proxy.Wire;

namespace Pico.Server.Proxy.Access;

/// <summary>
/// Recognizes Pico's tokens in the <c>Authorization</c> of a request that needs none, so that its service cannot use them for other endpoints.
/// A token is Pico's if the port's keys verify it, and it permits some endpoint. Any other value may be the service's own login,
/// so it counts as no refusal, and fetches no key. Thread-safe.
/// </summary>
/// <param name="gate">The gate of the proxy port.</param>
internal sealed class OwnTokens(TokenGate gate)
{
    private const int Slots = 32 * 1024;
    private const long OwnBit = 1;

    // Strangers choose these values, so the cache has a fixed size, and they cannot predict a slot.
    // A slot has the hash of a value and of the keys' version, with the verdict in its lowest bit.
    private readonly long[] _verdicts = new long[gate.IsEnabled ? Slots : 0];
    private readonly long _seed = BitConverter.ToInt64(RandomNumberGenerator.GetBytes(sizeof(long)));

    private static ReadOnlySpan<byte> Basic => "Basic "u8;

    /// <summary>Copies the values of <c>Authorization</c> for <see cref="VerifyAsync"/>.</summary>
    public static List<byte[]> CopyValues(RequestHead head)
    {
        List<byte[]> values = [];
        foreach (ref readonly var field in head.Fields)
        {
            if (field.Known == KnownHeader.Authorization)
                values.Add(field.Value(head.Bytes).ToArray());
        }

        return values;
    }

    /// <summary>True if <paramref name="head"/> has a token of Pico's. Null if <see cref="VerifyAsync"/> must decide. Allocates nothing.</summary>
    public bool? Find(RequestHead head)
    {
        bool? hasOwn = false;
        foreach (ref readonly var field in head.Fields)
        {
            if (field.Known == KnownHeader.Authorization)
                hasOwn |= Find(field.Value(head.Bytes));
        }

        return hasOwn;
    }

    /// <summary>True if one of <paramref name="values"/> has a token of Pico's, as a bearer token or as a password. It never waits for keys.</summary>
    public async ValueTask<bool> VerifyAsync(List<byte[]> values)
    {
        foreach (var value in values)
        {
            if (Find(value) ?? await VerifyValueAsync(value))
                return true;
        }

        return false;
    }

    // A JWT has three parts. Most other credentials, such as API keys and signatures, so need neither a hash nor a slot.
    private static bool MayHoldJwt(ReadOnlySpan<byte> value)
    {
        if (value.Length <= Basic.Length || !Ascii.EqualsIgnoreCase(value[..Basic.Length], Basic))
            return value.Count((byte)'.') == 2;
        var pair = ArrayPool<byte>.Shared.Rent(value.Length);
        Base64.DecodeFromUtf8(value[Basic.Length..], pair, out _, out var length);
        var hasDots = pair.AsSpan(0, length).Count((byte)'.') >= 2;
        ArrayPool<byte>.Shared.Return(pair);
        return hasDots;
    }

    private static byte[] AsBearer(byte[] value)
    {
        ClientCredential credential = default;
        credential.Take(KnownHeader.Authorization, value);
        credential.TakePassword();
        return credential.Value.ToArray();
    }

    private static int SlotOf(long hash) => (int)((ulong)hash >> 1) & (Slots - 1);

    private long Hash(ReadOnlySpan<byte> value) => (long)XxHash3.HashToUInt64(value, _seed ^ gate.Issuers.KeysVersion) & ~OwnBit;

    private bool? Find(ReadOnlySpan<byte> value)
    {
        if (!MayHoldJwt(value))
            return false;
        var hash = Hash(value);
        var verdict = Volatile.Read(ref _verdicts[SlotOf(hash)]);
        return (verdict & ~OwnBit) == hash ? (verdict & OwnBit) != 0 : null;
    }

    private async ValueTask<bool> VerifyValueAsync(byte[] value)
    {
        var hash = Hash(value); // first, since the keys may change meanwhile
        var token = TokenGate.TokenOf(Encoding.Latin1.GetString(AsBearer(value)));
        var (isOwn, isFinal) = (false, true);
        foreach (var issuer in gate.Issuers.Issuers)
        {
            var result = await issuer.Verifier.VerifyAsync(token);
            isOwn |= result.IsValid && result.Token.Endpoints != EndpointPatterns.None;
            isFinal &= result.Failure != TokenFailure.NotYetValid;
        }

        if (isFinal)
            Volatile.Write(ref _verdicts[SlotOf(hash)], isOwn ? hash | OwnBit : hash);
        return isOwn;
    }
}
