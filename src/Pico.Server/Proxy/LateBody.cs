using System.IO.Pipelines;
using System.Text;
using Pico.Server.Proxy.Connections;

namespace Pico.Server.Proxy;

/// <summary>Removes <c>Expect</c> from a head that is already written, because its body has begun to arrive while the stream opened.</summary>
internal static class LateBody
{
    private static ReadOnlySpan<byte> Name => "Expect:"u8;

    /// <summary>True if <paramref name="input"/> has unread bytes. It consumes none, and does not wait for any.</summary>
    public static async ValueTask<bool> HasBegunAsync(PipeReader input)
    {
        using var givingUp = new CancellationTokenSource();
        try
        {
            // TryRead would miss bytes that TLS has not decrypted yet.
            var reading = input.ReadAsync(givingUp.Token);
            if (!reading.IsCompleted)
                await givingUp.CancelAsync();
            var buffer = (await reading).Buffer;
            var hasBytes = !buffer.IsEmpty;
            input.AdvanceTo(buffer.Start);
            return hasBytes;
        }
        catch (Exception exception) when (exception.IsConnectionEnd())
        {
            return false; // the read was cancelled, or the connection broke, which the body's reader reports
        }
    }

    /// <summary>Removes the <c>Expect</c> lines from <paramref name="head"/> in place, and returns its new length.</summary>
    public static int RemoveExpect(Span<byte> head)
    {
        var length = 0;
        for (var rest = head; !rest.IsEmpty;)
        {
            var line = rest[..(rest.IndexOf((byte)'\n') + 1)];
            rest = rest[line.Length..];
            if (line.Length >= Name.Length && Ascii.EqualsIgnoreCase(line[..Name.Length], Name))
                continue;
            line.CopyTo(head[length..]);
            length += line.Length;
        }

        return length;
    }
}
