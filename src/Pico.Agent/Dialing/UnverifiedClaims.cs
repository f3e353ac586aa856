using System.Buffers.Text;
using System.Text;
using System.Text.Json;

namespace Pico.Agent.Dialing;

/// <summary>Reads claims (RFC 7519, section 4.1) of a JWT without verifying anything: good for planning and for messages, not for trust.</summary>
internal static class UnverifiedClaims
{
    // The range of DateTimeOffset, in Unix seconds.
    private static readonly double First = DateTimeOffset.MinValue.ToUnixTimeSeconds();
    private static readonly double Last = DateTimeOffset.MaxValue.ToUnixTimeSeconds();

    /// <summary>The time of <c>exp</c>; null if the token is no JWT, or says none.</summary>
    public static DateTimeOffset? ReadExpiry(string token) =>
        TryFind(token, "exp"u8, JsonTokenType.Number, out var json) && json.TryGetDouble(out var seconds) && seconds >= First && seconds <= Last
            ? DateTimeOffset.FromUnixTimeSeconds((long)seconds)
            : null;

    /// <summary>The claims <c>iss</c> and <c>sub</c> as they are written. One that is missing is empty.</summary>
    public static (string Issuer, string Name) ReadSubject(string token) => (ReadText(token, "iss"u8), ReadText(token, "sub"u8));

    private static string ReadText(string token, ReadOnlySpan<byte> name) =>
        TryFind(token, name, JsonTokenType.String, out var json) ? Encoding.UTF8.GetString(json.ValueSpan) : "";

    private static bool TryFind(string token, scoped ReadOnlySpan<byte> name, JsonTokenType type, out Utf8JsonReader json)
    {
        json = default;
        if (token.Split('.') is not [_, var claims, _])
            return false;
        try
        {
            json = new Utf8JsonReader(Base64Url.DecodeFromChars(claims));
            while (json.Read())
            {
                if (json.CurrentDepth == 1 && json.TokenType == JsonTokenType.PropertyName && json.ValueTextEquals(name))
                    return json.Read() && json.TokenType == type;
            }
        }
        catch (Exception e) when (e is FormatException or JsonException or InvalidOperationException)
        {
            // The token is not a JWT.
        }

        return false;
    }
}
