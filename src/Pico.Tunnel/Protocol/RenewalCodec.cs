using System.Text;

namespace Pico.Tunnel.Protocol;

/// <summary>Encodes and decodes RENEW's payload.</summary>
internal static class RenewalCodec
{
    /// <summary>The longest token that fits into a frame beside the other fields.</summary>
    public const int MaxToken = FrameHeader.MaxControlPayload - Overhead;

    private const int Overhead = (3 * 3) + sizeof(byte) + sizeof(ulong);
    private const int StartSize = 3 + sizeof(ulong);
    private const byte TokenField = 1, IsDryField = 2, CertificateEndField = 3, CertificateStartField = 4;

    /// <summary>Returns the payload, or null if the token is too large.</summary>
    public static byte[]? Write(Renewal renewal)
    {
        var token = Encoding.UTF8.GetBytes(renewal.Token);
        if (token.Length > MaxToken)
            return null;
        var payload = new byte[token.Length + Overhead + StartSize];
        var fields = new FieldWriter(payload);
        fields.Bytes(TokenField, token);
        fields.Flag(IsDryField, renewal.IsDry);
        if (renewal.CertificateEnd is { } end)
            fields.UInt64(CertificateEndField, (ulong)end.ToUnixTimeSeconds());
        // The start only times a warning, so it gives way to a token that needs its room.
        if (renewal.CertificateStart is { } start && payload.Length <= FrameHeader.MaxControlPayload)
            fields.UInt64(CertificateStartField, (ulong)start.ToUnixTimeSeconds());
        return payload[..fields.Length];
    }

    /// <summary>Reads a payload. Throws <see cref="ProtocolViolationException"/> if it is malformed.</summary>
    public static Renewal Read(ReadOnlySpan<byte> payload)
    {
        var token = "";
        var isDry = false;
        DateTimeOffset? certificateStart = null;
        DateTimeOffset? certificateEnd = null;
        var fields = new FieldReader(payload);
        while (fields.Next())
        {
            switch (fields.Field)
            {
                case TokenField: token = fields.Text(FrameHeader.MaxControlPayload); break;
                case IsDryField: isDry = fields.Flag(); break;
                case CertificateEndField: certificateEnd = ToDate(fields.UInt64()); break;
                case CertificateStartField: certificateStart = ToDate(fields.UInt64()); break;
            }
        }

        return new Renewal(token) { IsDry = isDry, CertificateStart = certificateStart, CertificateEnd = certificateEnd };
    }

    private static DateTimeOffset? ToDate(ulong seconds) =>
        seconds <= (ulong)DateTimeOffset.MaxValue.ToUnixTimeSeconds() ? DateTimeOffset.FromUnixTimeSeconds((long)seconds) : null;
}
