using System.Net.WebSockets;
using Microsoft.Extensions.Logging;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Tunnel;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;

namespace Pico.Tests.Tunnel;

/// <summary>Owners wait for a tunnel's end without a time-out, so it must come whatever the connection throws while it closes.</summary>
public sealed class ClosingFaultTests
{
    [Theory(Timeout = 60_000)]
    [InlineData(typeof(IOException))]
    [InlineData(typeof(WebSocketException))]
    [InlineData(typeof(InsufficientMemoryException))]
    public async Task Tunnel_WhoseConnectionFailsAfterAProtocolError_Ends_AndLogsOnlyThatError(Type failure)
    {
        using var log = new RecordingLogger();
        var script = new ScriptedTransport([.. Frames.Hello("agent"), .. Frames.Data(id: 1, length: 1)], piece: 1024);
        var transport = new FailingTransport(script, nameof(TunnelTransport.ReceiveAsync), (Exception)Activator.CreateInstance(failure)!);
        var tunnel = await AcceptAsync(transport, log);

        var end = await tunnel.Completion.WaitAsync(TestContext.Current.CancellationToken);

        Assert.Equal(TunnelError.ProtocolError, end.Error);
        Assert.True(transport.HasFailed);
        Assert.True(transport.IsDisposed);
        Assert.Equal(LogLevel.Warning, Assert.Single(log.Messages).Level);
    }

    [Theory(Timeout = 60_000)]
    [InlineData(nameof(TunnelTransport.CloseAsync), true)]
    [InlineData(nameof(TunnelTransport.Abort), false)] // the connection may still use its buffers
    [InlineData(nameof(TunnelTransport.DisposeAsync), true)]
    public async Task Tunnel_WhoseConnectionThrowsWhileItCloses_Ends_AndLogsAnError(string method, bool isDisposed)
    {
        using var log = new RecordingLogger();
        var failure = new InsufficientMemoryException();
        var transport = new FailingTransport(new ScriptedTransport(Frames.Hello("agent"), piece: 1024), method, failure);
        var tunnel = await AcceptAsync(transport, log);

        await tunnel.Completion.WaitAsync(TestContext.Current.CancellationToken);

        Assert.Equal(isDisposed, transport.IsDisposed);
        Assert.Contains("Internal error while closing a tunnel", await TaskFailures.WhenLoggedAsync(failure), StringComparison.Ordinal);
    }

    private static async Task<TunnelConnection> AcceptAsync(TunnelTransport transport, ILogger log)
    {
        var tunnel = await TunnelConnection.AcceptAsync(
            transport, new TunnelHello { Id = "node" }, _ => null, new TestHandler(), TunnelOptions.Default, new TestClock(), log,
            TestContext.Current.CancellationToken);
        tunnel.Start();
        return tunnel;
    }

    /// <summary>Throws in one method. A receive throws in place of the connection's end.</summary>
    private sealed class FailingTransport(TunnelTransport inner, string method, Exception failure) : TunnelTransport
    {
        private readonly TaskCompletionSource _receivingEnded = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public bool HasFailed { get; private set; }

        public bool IsDisposed { get; private set; }

        public override string RemoteAddress => inner.RemoteAddress;

        public override async ValueTask<int> ReceiveAsync(Memory<byte> buffer)
        {
            var count = await inner.ReceiveAsync(buffer);
            if (count == 0 && !buffer.IsEmpty)
                FailIn(nameof(ReceiveAsync));
            return count;
        }

        public override void EndReceiving() => _receivingEnded.TrySetResult();

        public override ValueTask SendAsync(Memory<byte> batch) => inner.SendAsync(batch);

        public override async ValueTask CloseAsync(TimeSpan deadline)
        {
            await _receivingEnded.Task;
            FailIn(nameof(CloseAsync));
        }

        public override void Abort()
        {
            inner.Abort();
            FailIn(nameof(Abort));
        }

        public override ValueTask DisposeAsync()
        {
            IsDisposed = true;
            FailIn(nameof(DisposeAsync));
            return ValueTask.CompletedTask;
        }

        private void FailIn(string current)
        {
            if (current != method)
                return;
            HasFailed = true;
            throw failure;
        }
    }
}
