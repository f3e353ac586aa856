using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using Pico.Gossip.Sealing;

namespace Pico.Gossip.Network;

/// <summary>
/// Asks a join target by TCP whether the keys fit. The question is the call of a <see cref="SyncStream"/> to <see cref="Tag"/>. Hints and tags are no secrets: every packet shows them.
/// <code>
///   callee ─▶ "PGK" 1 · understands the caller (8) · sealed (8) · key hint (32) · its tag (64)
/// </code>
/// </summary>
internal static class KeyCheck
{
    /// <summary>Stands in a call instead of the callee's tag: "KEYCHECK".</summary>
    public const ulong Tag = 0x4B45_5943_4845_434B;

    private const int AnswerSize = 18;
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(3);

    private static ReadOnlySpan<byte> Magic => "PGK\u0001"u8;

    /// <summary>The callee's answer.</summary>
    public static byte[] Answer(KeyRing ring, ulong ownTag, bool understands)
    {
        var answer = new byte[AnswerSize];
        Magic.CopyTo(answer);
        answer[4] = understands ? (byte)1 : (byte)0;
        answer[5] = ring.IsSealing ? (byte)1 : (byte)0;
        BinaryPrimitives.WriteUInt32BigEndian(answer.AsSpan(6), ring.IsSealing ? ring.Hint : 0);
        BinaryPrimitives.WriteUInt64BigEndian(answer.AsSpan(10), ownTag);
        return answer;
    }

    /// <summary>Null if no other node is at <paramref name="target"/>. Never throws.</summary>
    public static async Task<UnjoinedNode?> AskAsync(IPEndPoint target, KeyRing ring, ulong ownTag, TimeProvider time, CancellationToken cancellation)
    {
        using var timeout = new CancellationTokenSource(Timeout, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellation);
        try
        {
            using var socket = new Socket(target.AddressFamily, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
            await socket.ConnectAsync(target, either.Token);
            await using var stream = new NetworkStream(socket);

            await stream.WriteAsync(SyncStream.CallTo(Tag, ring), either.Token);

            var answer = new byte[AnswerSize];
            var length = await stream.ReadAtLeastAsync(answer, AnswerSize, throwOnEndOfStream: false, either.Token);
            return Read(answer.AsSpan(0, length), ring, ownTag) is { } obstacle ? new(target, obstacle) : null;
        }
        catch (Exception exception) when (exception is SocketException or IOException or OperationCanceledException)
        {
            return null;
        }
    }

    private static JoinObstacle? Read(ReadOnlySpan<byte> answer, KeyRing ring, ulong ownTag)
    {
        if (answer.Length < AnswerSize || !answer.StartsWith(Magic) || BinaryPrimitives.ReadUInt64BigEndian(answer[10..]) == ownTag)
            return null;
        if (answer[5] == 0)
            return ring.IsSealing ? JoinObstacle.NoKey : JoinObstacle.None;
        return answer[4] == 1 && ring.Find(BinaryPrimitives.ReadUInt32BigEndian(answer[6..])) is not null ? JoinObstacle.None : JoinObstacle.OtherKey;
    }
}
