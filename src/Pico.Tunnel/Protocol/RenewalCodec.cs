using System.Text;

namespace Pico.Tunnel.Protocol;

/// <summary>Encodes and decodes RENEW's payload.</summary>
internal static class RenewalCodec
{
    /// <summary>The longest token that fits into a frame beside the other fields.</summary>
    public const int MaxToken = FrameHeader.MaxControlPayload - Overhead;

    private const int Overhead = (3 * 3) + sizeof(byte) + sizeof(ulong);
    private const byte TokenField = 1, IsDryField = 2, CertificateEndField = 3;

    /// <summary>Returns the payload, or null if the token is too large.</summary>
    public static byte[]? Write(Renewal renewal)
    {
        var token = Encoding.UTF8.GetBytes(renewal.Token);
        if (token.Length > MaxToken)
            return null;
        var payload = new byte[token.Length + Overhead];
        var fields = new FieldWriter(payload);
        fields.Bytes(TokenField, token);
        fields.Flag(IsDryField, renewal.IsDry);
        if (renewal.CertificateEnd is { } end)
            fields.UInt64(CertificateEndField, (ulong)end.ToUnixTimeSeconds());
        return payload[..fields.Length];
    }

    /// <summary>Reads a payload. Throws <see cref="ProtocolViolationException"/> if it is malformed.</summary>
    public static Renewal Read(ReadOnlySpan<byte> payload)
    {
        var token = "";
        var isDry = false;
        DateTimeOffset? certificateEnd = null;
        var fields = new FieldReader(payload);
        while (fields.Next())
        {
            switch (fields.Field)
            {
                case TokenField: token = fields.Text(FrameHeader.MaxControlPayload); break;
                case IsDryField: isDry = fields.Flag(); break;
                case CertificateEndField: certificateEnd = ToDate(fields.UInt64()); break;
            }
        }

        return new Renewal(token) { IsDry = isDry, CertificateEnd = certificateEnd };
    }

    private static DateTimeOffset? ToDate(ulong seconds) =>
        seconds <= (ulong)DateTimeOffset.MaxValue.ToUnixTimeSeconds() ? DateTimeOffset.FromUnixTimeSeconds((long)seconds) : null;
}
