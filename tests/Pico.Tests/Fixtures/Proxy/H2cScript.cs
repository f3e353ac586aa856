using System.Buffers;
using System.Buffers.Binary;
using System.Collections.Concurrent;
using System.Text;
using Pico.Tunnel;

namespace Pico.Tests.Fixtures.Proxy;

/// <summary>A service that speaks HTTP/2 frame by frame, as a test says: also what no HTTP/2 server would send.</summary>
internal sealed class H2cScript(TunnelStream stream)
{
    public const int NoError = 0;
    public const int ProtocolError = 1;
    public const int InternalError = 2;
    public const int RefusedStream = 7;
    public const int Cancel = 8;
    public const int EnhanceYourCalm = 11;

    private const int FrameHead = 9;
    private const int MaxFrame = 16384;
    private const int PrefaceLength = 24;

    private const byte Data = 0;
    private const byte Headers = 1;
    private const byte Reset = 3;
    private const byte Settings = 4;
    private const byte Ping = 6;
    private const byte GoAway = 7;
    private const byte Continuation = 9;

    private const byte EndStream = 1;
    private const byte Ack = 1;
    private const byte EndHeaders = 4;

    /// <summary>The frames that have arrived.</summary>
    public ConcurrentQueue<Http2Frame> Received { get; } = new();

    /// <summary>Serves connections; <paramref name="answer"/> gets each request's stream ID when its head has come, <paramref name="ended"/> when all of it has.</summary>
    public static Func<TunnelStream, Task> Serve(Func<H2cScript, int, Task>? answer = null, Func<H2cScript, int, byte[], Task>? ended = null) =>
        stream => new H2cScript(stream).RunAsync(answer, ended);

    /// <summary>Sends a head, or trailers, in as many frames as it needs.</summary>
    public async Task HeadAsync(int id, bool isLast, params (string Name, string Value)[] fields)
    {
        var block = new ArrayBufferWriter<byte>();
        foreach (var (name, value) in fields)
        {
            // A literal field without indexing (RFC 7541 6.2.2).
            block.Write<byte>([0]);
            WriteText(block, name);
            WriteText(block, value);
        }

        var rest = block.WrittenMemory;
        for (var type = Headers; ; type = Continuation)
        {
            var part = rest[..Math.Min(rest.Length, MaxFrame)];
            rest = rest[part.Length..];
            await SendAsync(type, (byte)((type == Headers && isLast ? EndStream : 0) | (rest.IsEmpty ? EndHeaders : 0)), id, part);
            if (rest.IsEmpty)
                return;
        }
    }

    public Task BodyAsync(int id, string text, bool isLast) => SendAsync(Data, isLast ? EndStream : (byte)0, id, Encoding.ASCII.GetBytes(text));

    public Task ResetAsync(int id, int code)
    {
        var payload = new byte[4];
        BinaryPrimitives.WriteInt32BigEndian(payload, code);
        return SendAsync(Reset, 0, id, payload);
    }

    /// <summary>Ends the connection with an error. The requests up to <paramref name="lastId"/> may have been processed.</summary>
    public async Task GoAwayAsync(int lastId, int code)
    {
        var payload = new byte[8];
        BinaryPrimitives.WriteInt32BigEndian(payload, lastId);
        BinaryPrimitives.WriteInt32BigEndian(payload.AsSpan(4), code);
        await SendAsync(GoAway, 0, 0, payload);
        stream.CompleteOutput();
    }

    private static void WriteText(ArrayBufferWriter<byte> output, string text)
    {
        // An integer with a prefix of seven bits (RFC 7541 5.1).
        var rest = text.Length - 127;
        output.Write([(byte)Math.Min(text.Length, 127)]);
        for (; rest >= 0; rest = rest < 128 ? -1 : rest >> 7)
            output.Write([(byte)((rest & 127) | (rest < 128 ? 0 : 128))]);
        output.Write(Encoding.Latin1.GetBytes(text));
    }

    private async Task RunAsync(Func<H2cScript, int, Task>? answer, Func<H2cScript, int, byte[], Task>? ended)
    {
        await SendAsync(Settings, 0, 0, default);
        if (await ReadAsync(PrefaceLength) is null)
            return;
        var bodies = new Dictionary<int, ArrayBufferWriter<byte>>();
        while (await ReadAsync(FrameHead) is { } head)
        {
            var payload = await ReadAsync((head[0] << 16) | (head[1] << 8) | head[2]) ?? [];
            var (type, flags, id) = (head[3], head[4], BinaryPrimitives.ReadInt32BigEndian(head.AsSpan(5)));
            Received.Enqueue(new((Http2Type)type, flags, id, payload));
            if (type is Settings or Ping && (flags & Ack) == 0)
                await SendAsync(type, Ack, 0, type == Ping ? payload : default);
            if (type == Headers)
            {
                bodies[id] = new();
                if (answer is not null)
                    await answer(this, id);
            }

            if (type == Data)
                bodies[id].Write(payload);
            if (type is Headers or Data && (flags & EndStream) != 0 && ended is not null)
                await ended(this, id, bodies[id].WrittenSpan.ToArray());
        }
    }

    private async Task SendAsync(byte type, byte flags, int id, ReadOnlyMemory<byte> payload)
    {
        var frame = new byte[FrameHead + payload.Length];
        BinaryPrimitives.WriteInt32BigEndian(frame, payload.Length << 8);
        (frame[3], frame[4]) = (type, flags);
        BinaryPrimitives.WriteInt32BigEndian(frame.AsSpan(5), id);
        payload.CopyTo(frame.AsMemory(FrameHead));
        await stream.WriteAsync(frame);
    }

    private async Task<byte[]?> ReadAsync(int length)
    {
        if (length == 0)
            return [];
        while (true)
        {
            var result = await stream.Input.ReadAsync();
            if (result.Buffer.Length >= length)
            {
                var bytes = result.Buffer.Slice(0, length).ToArray();
                stream.Input.AdvanceTo(result.Buffer.GetPosition(length));
                return bytes;
            }

            stream.Input.AdvanceTo(result.Buffer.Start, result.Buffer.End);
            if (result.IsCompleted)
                return null;
        }
    }
}
