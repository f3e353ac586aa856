using System.Buffers.Binary;

namespace Pico.Server.Proxy.Connections.ProxyProtocol;

/// <summary>
/// What follows the addresses of a header of version 2 (section 2.2.1): type (1 byte), length (2), value. The one about TLS (section 2.2.6):
/// <code>
///   | 0x20 | length | client (1 byte of flags) | verify (4) | TLVs of its own: version, name, cipher
/// </code>
/// </summary>
internal static class ProxyTlvs
{
    private const int HeadLength = 3;
    private const byte TypeSsl = 0x20; // PP2_TYPE_SSL
    private const byte ClientSsl = 1;  // PP2_CLIENT_SSL: the client came over TLS. Without it the sender only says that it knows of TLS.

    /// <summary>True if <paramref name="tlvs"/> report that the client used TLS. Truncated TLVs are ignored; the addresses remain valid.</summary>
    public static bool SayTls(ReadOnlySpan<byte> tlvs)
    {
        while (tlvs.Length >= HeadLength)
        {
            var end = HeadLength + BinaryPrimitives.ReadUInt16BigEndian(tlvs[1..]);
            if (end > tlvs.Length)
                return false;
            if (tlvs[0] == TypeSsl)
                return end > HeadLength && (tlvs[HeadLength] & ClientSsl) != 0;
            tlvs = tlvs[end..];
        }

        return false;
    }
}
