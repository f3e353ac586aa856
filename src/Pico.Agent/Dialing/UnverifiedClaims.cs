using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;
using Pico.Core;

namespace Pico.Agent.Dialing;

/// <summary>Reads claims (RFC 7519, section 4.1) of a JWT without verifying anything: good for planning and for messages, not for trust.</summary>
internal static class UnverifiedClaims
{
    // The range of DateTimeOffset, in Unix seconds.
    private static readonly double First = DateTimeOffset.MinValue.ToUnixTimeSeconds();
    private static readonly double Last = DateTimeOffset.MaxValue.ToUnixTimeSeconds();

    /// <summary>The time of <c>exp</c>; null if the token is no JWT, or says none.</summary>
    public static DateTimeOffset? ReadExpiry(string token) =>
        Find(token, "exp") is { ValueKind: JsonValueKind.Number } claim && claim.TryGetDouble(out var seconds) && seconds >= First && seconds <= Last
            ? DateTimeOffset.FromUnixTimeSeconds((long)seconds)
            : null;

    /// <summary>The claims <c>iss</c> and <c>sub</c> as they are written. One that is missing is empty.</summary>
    public static (string Issuer, string Name) ReadSubject(string token) => (ReadText(token, "iss"), ReadText(token, "sub"));

    private static string ReadText(string token, string name) =>
        Find(token, name) is { ValueKind: JsonValueKind.String } claim ? Encoding.UTF8.GetString(JsonMarshal.GetRawUtf8Value(claim)[1..^1]) : "";

    private static JsonElement? Find(string token, string name)
    {
        try
        {
            return UnverifiedJwt.ReadPayload(token)?.Member(name);
        }
        catch (InvalidOperationException)
        {
            return null; // a claim's name is not valid Unicode
        }
    }
}
