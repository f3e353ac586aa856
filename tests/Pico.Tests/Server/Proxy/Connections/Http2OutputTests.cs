using System.IO.Pipelines;
using Pico.Server.Proxy.Connections;
using Pico.Tunnel.Connections;

namespace Pico.Tests.Server.Proxy.Connections;

/// <summary>What Kestrel flushes reaches the client: at once if it comes alone, and whole at the end.</summary>
public sealed class Http2OutputTests
{
    private readonly TestClock _clock = new();
    private readonly Pipe _line = new(new PipeOptions(pauseWriterThreshold: 1, resumeWriterThreshold: 1, useSynchronizationContext: false));

    [Fact(Timeout = 180_000)]
    public async Task Flush_AfterAPause_IsSentBeforeItReturns()
    {
        var output = new Http2Output(_line.Writer.AsStream(), _clock);
        _clock.Advance(TimeSpan.FromMilliseconds(1));

        await output.Writer.WriteAsync(new byte[100], TestContext.Current.CancellationToken);

        Assert.True(_line.Reader.TryRead(out var read));
        Assert.Equal(100, read.Buffer.Length);
    }

    [Fact(Timeout = 180_000)]
    public async Task Flushes_InARow_ShareWrites_AndAllArriveBeforeTheEnd()
    {
        var output = new Http2Output(_line.Writer.AsStream(), _clock);
        byte[] sent = [.. Enumerable.Range(0, 6400).Select(i => (byte)(i / 100))];
        foreach (var response in sent.Chunk(100))
            await output.Writer.WriteAsync(response, TestContext.Current.CancellationToken);
        var end = output.CompleteAsync();
        Assert.False(end.IsCompleted);

        var (client, received, writes) = (_line.Reader.AsStream(), new byte[sent.Length], 0);
        for (var count = 0; count < sent.Length; writes++)
            count += await client.ReadAsync(received.AsMemory(count), TestContext.Current.CancellationToken);

        await end;
        Assert.Equal(sent, received);
        Assert.InRange(writes, 1, 2);
    }

    [Fact(Timeout = 180_000)]
    public async Task Flushes_InOneScope_ShareOneWrite_AtItsEnd()
    {
        var output = new Http2Output(_line.Writer.AsStream(), _clock);
        _clock.Advance(TimeSpan.FromMilliseconds(1));

        Trampoline.Begin();
        var flushes = Enumerable.Range(0, 3).Select(_ => output.Writer.WriteAsync(new byte[100]).AsTask()).ToArray();
        var wasSentEarly = _line.Reader.TryRead(out _);
        Trampoline.End();

        Assert.False(wasSentEarly);
        Assert.True(_line.Reader.TryRead(out var read));
        Assert.Equal(300, read.Buffer.Length);
        await Task.WhenAll(flushes).WaitAsync(TestContext.Current.CancellationToken);
    }

    [Fact(Timeout = 180_000)]
    public async Task Flush_ToAClientThatDoesNotRead_Waits_AndFailsWithTheConnection()
    {
        var output = new Http2Output(_line.Writer.AsStream(), _clock);

        var flush = output.Writer.WriteAsync(new byte[100_000], TestContext.Current.CancellationToken).AsTask();

        Assert.False(flush.IsCompleted);
        await _line.Reader.CompleteAsync(new IOException("reset"));
        await Assert.ThrowsAsync<IOException>(() => flush);
        await output.CompleteAsync();
    }
}
