using System.Buffers;
using Pico.Tunnel;
using Pico.Tunnel.Streams;

namespace Pico.Server.Proxy.General.H2c;

/// <summary>
/// A connection on which the service has answered HTTP/2's preface. A service at its limit of connections closes a further one, or leaves it waiting.
/// The preface shows that before a request is sent, so the request can still take another connection.
/// </summary>
internal sealed class GreetedStream(TunnelStream stream) : DelegatingStream(stream.AsStream())
{
    private const int FrameTypeOffset = 3;
    private const byte SettingsFrame = 4;

    private static readonly byte[] Preface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"u8.ToArray();

    private int _bytesToSkip = Preface.Length; // .NET's client writes the preface too

    /// <summary>Sends the preface. True if the service answers with SETTINGS, which stay unread.</summary>
    public static async Task<bool> TryGreetAsync(TunnelStream stream, CancellationToken cancellationToken)
    {
        await stream.WriteAsync(Preface, cancellationToken);
        var answer = (await stream.Input.ReadAtLeastAsync(FrameTypeOffset + 1, cancellationToken)).Buffer;
        var isSettings = new SequenceReader<byte>(answer).TryPeek(FrameTypeOffset, out var type) && type == SettingsFrame;
        stream.Input.AdvanceTo(answer.Start);
        return isSettings;
    }

    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        var skipped = Math.Min(_bytesToSkip, buffer.Length);
        _bytesToSkip -= skipped;
        return Inner.WriteAsync(buffer[skipped..], cancellationToken);
    }
}
