using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Tunnel;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Transports;

namespace Pico.Tests.Tunnel;

/// <summary>A tunnel that ends for lack of memory must not pass for one whose connection broke.</summary>
public sealed class OutOfMemoryTests
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("reads", true)]
    [InlineData("writes", true)]
    [InlineData("reads", false)]
    public async Task Tunnel_WhoseConnectionFails_LogsAnError_OnlyForExhaustedMemory(string when, bool isMemory)
    {
        var (near, far) = MemoryTransport.CreateStreams();
        var (failing, log) = (new FailingStream(far), new RecordingLogger());
        var accepting = TunnelConnection.AcceptAsync(
            new StreamTransport(failing, "agent"), new TunnelHello { Id = "node" }, _ => null, new TestHandler(), TunnelOptions.Default,
            new TestClock(), log, Cancel);
        await using var client = await TunnelConnection.ConnectAsync(
            new StreamTransport(near, "node"), new TunnelHello { Id = "agent" }, new TestHandler(), TunnelOptions.Default,
            new TestClock(), NullLogger.Instance, Cancel);
        await using var server = await accepting;
        failing.Failure = (when, isMemory ? new InsufficientMemoryException() : new IOException("reset"));
        client.Start();
        server.Start();

        _ = Record.ExceptionAsync(() => client.OpenAsync(TunnelPair.Tcp, Cancel).AsTask());
        await server.Completion.WaitAsync(Cancel);

        var errors = log.Messages.Where(line => line.Level == LogLevel.Error).Select(line => line.Message.Split(':')[0]);
        Assert.Equal(isMemory ? ["Insufficient memory"] : [], errors);
    }

    private sealed class FailingStream(Stream inner) : Pico.Tunnel.Streams.AsyncStream
    {
        public (string When, Exception Exception)? Failure { get; set; }

        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
            Failure is ("reads", var exception) ? throw exception : inner.ReadAsync(buffer, cancellationToken);

        public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default) =>
            Failure is ("writes", var exception) ? throw exception : inner.WriteAsync(buffer, cancellationToken);

        protected override void Dispose(bool disposing)
        {
            inner.Dispose();
            base.Dispose(disposing);
        }
    }
}
