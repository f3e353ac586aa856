using System.Buffers;
using System.Buffers.Text;
using System.Text;
using Pico.Server.Auth;
using Pico.Server.Auth.Claims;
using Pico.Server.Proxy.Requests;
using Pico.Server.Proxy.Wire;

namespace Pico.Server.Proxy.Access;

/// <summary>
/// Recognizes Pico's tokens in the <c>Authorization</c> of a request that needs none, so that its service cannot use them for other endpoints.
/// A token is Pico's if the port's keys verify it, now or from its <c>nbf</c> on, and it permits some endpoint.
/// Any other value may be the service's own login, so it counts as no refusal, and fetches no key. Thread-safe.
/// </summary>
/// <param name="gate">The gate of the proxy port.</param>
internal sealed class OwnTokens(TokenGate gate)
{
    // The cache holds one of these for each value, so an entry keeps none of a token's claims.
    private static readonly VerifiedToken Own = new() { Identity = "", Endpoints = EndpointPatterns.None };
    private static readonly VerifiedToken Foreign = new() { Identity = "", Endpoints = EndpointPatterns.None };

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

    // A JWT has three parts. Most other credentials, such as API keys and signatures, so need neither a hash nor an entry.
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

    private bool? Find(ReadOnlySpan<byte> value)
    {
        if (!MayHoldJwt(value))
            return false;
        return gate.Recognized.Find(value, gate.Issuers.KeysVersion) is { } verdict ? ReferenceEquals(verdict, Own) : null;
    }

    private async ValueTask<bool> VerifyValueAsync(byte[] value)
    {
        var keysVersion = gate.Issuers.KeysVersion; // first, since the keys may change meanwhile
        var token = TokenGate.TokenOf(Encoding.Latin1.GetString(AsBearer(value)));
        var isOwn = false;
        foreach (var issuer in gate.Issuers.Issuers)
        {
            var result = await issuer.Verifier.IgnoreNotBefore().VerifyAsync(token);
            isOwn |= result.IsValid && result.Token.Endpoints != EndpointPatterns.None;
        }

        gate.Recognized.Add(value, isOwn ? Own : Foreign, keysVersion);
        return isOwn;
    }
}
