using Pico.Core.Tasks;
using Pico.Tunnel.Buffers;

namespace Pico.Tunnel.Sessions;

/// <summary>Sends the session's replay log over a new leg: the bytes that the peer has not acknowledged, and those that are written meanwhile.</summary>
/// <param name="leg">The new leg.</param>
/// <param name="legs">Tells whether the leg is still current.</param>
/// <param name="sender">Has the log.</param>
/// <param name="sessionLock">Guards <paramref name="legs"/> and <paramref name="sender"/>.</param>
internal sealed class SessionReplay(TunnelStream leg, SessionLegs legs, SessionSender sender, Lock sessionLock)
{
    /// <summary>Starts the replay. The task ends when the replay is complete, or the leg breaks or is replaced.</summary>
    public Task Start()
    {
        var replay = Task.Run(RunAsync);
        // Later writes wait for this replay, and the leg looks healthy, so nothing else would end the session.
        BackgroundTask.Own(replay, "sending a session's data again", legs, static legs => legs.GiveUp("its data could not be sent again"));
        return replay;
    }

    private async Task RunAsync()
    {
        // Prefer a small block, because thousands of sessions may replay at once, most with only a few bytes.
        long left;
        lock (sessionLock)
            left = sender.LeftToReplay;
        try
        {
            using var block = left >= BlockPool.Medium.MaxBufferSize ? BlockPool.Medium.Rent() : BlockPool.Small.Rent();
            while (Read(block.Bytes) is > 0 and var count)
                await leg.WriteAsync(block.Memory[..count]);
        }
        catch (StreamException)
        {
            legs.OnLegBroken(leg);
        }
        catch (OutOfMemoryException)
        {
            legs.GiveUp("there is insufficient memory to send its data again");
        }
    }

    private int Read(Span<byte> target)
    {
        lock (sessionLock)
        {
            var count = leg == legs.Current ? sender.Replay(target) : 0;
            if (count == 0)
                legs.RaiseChanged();
            return count;
        }
    }
}
