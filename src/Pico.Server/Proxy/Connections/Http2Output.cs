using System.IO.Pipelines;
using Pico.Server.Limits.Memory;
using Pico.Tunnel.Tls;

namespace Pico.Server.Proxy.Connections;

/// <summary>
/// Batches the output of an HTTP/2 connection with TLS. Kestrel flushes each response separately, which would cost a TLS record and a system call each.
/// Here a small flush right after another returns immediately, and a pool thread sends everything written by then.
/// This pipe takes the place of Kestrel's own buffer above TLS, so it adds no copy.
/// </summary>
internal sealed class Http2Output
{
    /// <summary>A small flush within this time of the last send is batched. It is roughly the time needed to wake a thread.</summary>
    private static readonly TimeSpan AtOnce = TimeSpan.FromMicroseconds(50);

    private static readonly PipeOptions Options = new(TransportMemory.Pool, PipeScheduler.Inline, PipeScheduler.Inline, useSynchronizationContext: false);

    private readonly Pipe _pipe = new(Options);
    private readonly Task _sending;

    /// <summary>Starts sending to <paramref name="tls"/>, which the caller still owns.</summary>
    public Http2Output(Stream tls, TimeProvider time) => _sending = SendAsync(tls, time);

    /// <summary>Where Kestrel writes.</summary>
    public PipeWriter Writer => _pipe.Writer;

    /// <summary>Completes when TLS has all that was written, or the connection has ended. Never throws.</summary>
    public Task CompleteAsync()
    {
        _pipe.Writer.Complete();
        return _sending;
    }

    private async Task SendAsync(Stream tls, TimeProvider time)
    {
        var reader = _pipe.Reader;
        try
        {
            ReadResult read;
            do
            {
                var sentAt = time.GetTimestamp();
                read = await reader.ReadAsync();
                if (read.Buffer.Length < RecordWriter.FullRecord && time.GetElapsedTime(sentAt) < AtOnce)
                {
                    reader.AdvanceTo(read.Buffer.Start);
                    await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
                    read = await reader.ReadAsync();
                }

                foreach (var segment in read.Buffer)
                    await tls.WriteAsync(segment);
                await tls.FlushAsync();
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
