using System.IO.Pipelines;
using Pico.Server.Limits.Memory;
using Pico.Tunnel.Connections;
using Pico.Tunnel.Tls;

namespace Pico.Server.Proxy.Connections;

/// <summary>
/// Batches the output of an HTTP/2 connection. Kestrel flushes each response separately, which would cost a system call each, and a TLS record.
/// Here a small flush returns immediately, and is sent with all that is written until the end of its <see cref="Trampoline"/> scope.
/// Threads of the pool each have their own scopes. So there a small flush right after another is sent by a further work item.
/// With TLS, this pipe takes the place of Kestrel's own buffer, so it adds no copy.
/// </summary>
internal sealed class Http2Output
{
    /// <summary>A small flush within this time of the last send is batched. It is roughly the time needed to wake a thread.</summary>
    private static readonly TimeSpan AtOnce = TimeSpan.FromMicroseconds(50);

    private static readonly PipeOptions Options = new(TransportMemory.Pool, PipeScheduler.Inline, PipeScheduler.Inline, useSynchronizationContext: false);

    private readonly Pipe _pipe = new(Options);
    private readonly Task _sending;

    /// <summary>Starts sending to <paramref name="client"/>, which the caller still owns.</summary>
    public Http2Output(Stream client, TimeProvider time) => _sending = SendAsync(client, time);

    /// <summary>Where Kestrel writes.</summary>
    public PipeWriter Writer => _pipe.Writer;

    /// <summary>Completes when the stream has all that was written, or the connection has ended. Never throws.</summary>
    public Task CompleteAsync()
    {
        _pipe.Writer.Complete();
        return _sending;
    }

    private async Task SendAsync(Stream client, TimeProvider time)
    {
        var reader = _pipe.Reader;
        try
        {
            ReadResult read;
            do
            {
                var sentAt = time.GetTimestamp();
                read = await reader.ReadAsync();
                var waitsForPool = (Thread.CurrentThread.IsThreadPoolThread || !Trampoline.IsOn) && time.GetElapsedTime(sentAt) < AtOnce;
                if (read.Buffer.Length < RecordWriter.FullRecord && (waitsForPool || Trampoline.IsOn))
                {
                    reader.AdvanceTo(read.Buffer.Start);
                    if (waitsForPool)
                        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
                    else
                        await Trampoline.YieldToEnd();
                    read = await reader.ReadAsync();
                }

                foreach (var segment in read.Buffer)
                    await client.WriteAsync(segment);
                await client.FlushAsync();
                reader.AdvanceTo(read.Buffer.End);
            }
            while (!read.IsCompleted);
            await reader.CompleteAsync();
        }
        catch (Exception exception)
        {
            await reader.CompleteAsync(exception); // Kestrel's next flush fails, as it would without this pipe
        }
    }
}
