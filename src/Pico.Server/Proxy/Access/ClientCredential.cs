using System.Buffers;
using System.Buffers.Text;
using System.Text;
using Pico.Server.Proxy.Requests;
using Pico.Server.Proxy.Wire;
using Pico.Tunnel.Proxying;

namespace Pico.Server.Proxy.Access;

/// <summary>
/// What a request brings along for Pico: the value of <see cref="HeaderName"/>, else that of <c>Authorization</c>. The same rules for both paths:
/// <code>
///   x-pico-authorization: Bearer A   Authorization: Basic B   → A; the service gets Authorization
///                                    Authorization: Bearer A  → A; the service gets none
///   either one given twice                                    → nothing that could be judged
/// </code>
/// </summary>
internal ref struct ClientCredential
{
    /// <summary>The header that is for Pico alone, so that a service can have an <c>Authorization</c> of its own.</summary>
    public const string HeaderName = "x-pico-authorization";

    /// <summary>How the names of Pico's own headers begin. A client that sends one does not mean to log in at the client proxy.</summary>
    public const string OwnPrefix = "x-pico-";

    private const string Basic = "Basic ";

    private ReadOnlySpan<byte> _value;
    private bool _isOwn;

    /// <summary>The credential; empty if there is none.</summary>
    public readonly ReadOnlySpan<byte> Value => IsRepeated ? default : _value;

    /// <summary>True if the credential header occurs more than once, which makes it ambiguous.</summary>
    public bool IsRepeated { get; private set; }

    /// <summary>It came in <c>Authorization</c>, which the service must not get then.</summary>
    public bool IsInAuthorization { get; private set; }

    /// <summary>It came in <c>Authorization</c>, with another scheme than Basic. Ask before <see cref="TakePassword"/>.</summary>
    public readonly bool IsOtherAuthorization => IsInAuthorization && !Value.IsEmpty && !IsBasic;

    private readonly bool IsBasic => _value.Length > Basic.Length && Ascii.EqualsIgnoreCase(_value[..Basic.Length], Basic);

    /// <summary>True if this value of <c>Proxy-Authorization</c> is meant for the client proxy, and not for another proxy.</summary>
    public static bool IsClientProxyLogin(string? value) => ProxyLogin.Parse(value) is { HoldsJwt: true };

    /// <summary>The credential in <paramref name="head"/>.</summary>
    public static ClientCredential Of(RequestHead head)
    {
        ClientCredential credential = default;
        var bytes = head.Bytes;
        foreach (ref readonly var field in head.Fields)
            credential.Take(field.Known, field.Value(bytes));
        return credential;
    }

    /// <summary>If it is of the scheme Basic (RFC 7617), its password counts as a bearer token from now on. The user's name is ignored.</summary>
    public void TakePassword()
    {
        if (!IsBasic)
            return;
        Span<byte> pair = new byte[_value.Length];
        if (Base64.DecodeFromUtf8(_value[Basic.Length..], pair, out _, out var length) == OperationStatus.Done && pair.IndexOf((byte)':') is >= 0 and var colon)
            _value = (byte[])[.. "Bearer "u8, .. pair[(colon + 1)..length]];
    }

    /// <summary>Takes a field of the request. Called for each of them; those that are neither header are passed over.</summary>
    public void Take(KnownHeader field, ReadOnlySpan<byte> value)
    {
        if (field == KnownHeader.PicoAuthorization)
        {
            (IsRepeated, _isOwn, IsInAuthorization) = (_isOwn, true, false);
            _value = value;
        }
        else if (field == KnownHeader.Authorization && !_isOwn)
        {
            (IsRepeated, IsInAuthorization) = (IsInAuthorization, true);
            _value = value;
        }
    }
}
