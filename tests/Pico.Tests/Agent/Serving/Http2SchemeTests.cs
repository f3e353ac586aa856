using Pico.Agent.Serving;

namespace Pico.Tests.Agent.Serving;

public sealed class Http2SchemeTests
{
    [Fact]
    public void Requests_CutAnywhere_GetTheSchemeHttps_AndNoOtherByteChanges()
    {
        var expected = Connection(scheme: 0x87);
        for (var size = 1; size <= expected.Length; size++)
        {
            var (bytes, scheme) = (Connection(scheme: 0x86), new Http2Scheme());

            for (var at = 0; at < bytes.Length; at += size)
                scheme.Rewrite(bytes.AsSpan(at, Math.Min(size, bytes.Length - at)));

            Assert.Equal(expected, bytes);
        }
    }

    private static byte[] Connection(byte scheme) =>
    [
        .. "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"u8,
        .. Frame(type: 4),
        .. Frame(type: 1, 0x83, scheme, 0x01, 0x01, 0x86),       // POST, and a value with the scheme's byte
        .. Frame(type: 0, [.. Frame(type: 1, 0x82, 0x86), .. new byte[300]]), // a body that looks like a request
        .. Frame(type: 1, 0x02, 0x03, 0x50, 0x86, 0x54, scheme), // a method as text
        .. Frame(type: 9, 0x86),                                 // CONTINUATION
        .. Frame(type: 1, 0x00, 0x01, 0x86, 0x01, 0x86),         // trailers
        .. Frame(type: 1, 0x02, 0x10),                           // a block that ends early
        .. Frame(type: 1, 0x82, scheme),
    ];

    private static byte[] Frame(byte type, params byte[] payload) => [0, (byte)(payload.Length >> 8), (byte)payload.Length, type, 4, 0, 0, 0, 1, .. payload];
}
