using System.Buffers.Text;
using System.Text.Json;

namespace Pico.Core;

/// <summary>Decodes a JWT without verifying it.</summary>
public static class UnverifiedJwt
{
    /// <summary>A token's claims; null if <paramref name="token"/> is no JWT.</summary>
    public static JsonElement? ReadPayload(string token) => token.Split('.') is [_, var payload, _] ? ReadPart(payload) : null;

    /// <summary>A token's header or payload; null if <paramref name="part"/> is not JSON in base64url.</summary>
    public static JsonElement? ReadPart(string part)
    {
        try
        {
            return JsonElement.Parse(Base64Url.DecodeFromChars(part));
        }
        catch (Exception e) when (e is FormatException or JsonException)
        {
            return null;
        }
    }
}
