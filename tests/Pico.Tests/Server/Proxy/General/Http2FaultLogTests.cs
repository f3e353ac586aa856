using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Logging;
using Pico.Tests.Fixtures.Proxy;
using Pico.Tunnel.Protocol;

namespace Pico.Tests.Server.Proxy.General;

/// <summary>A client that breaks HTTP/2 is named in the log.</summary>
public sealed class Http2FaultLogTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(20);

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Connection_WithAMalformedRequest_ItsClientIsNamed()
    {
        var log = new Lines();
        await using var server = await ProxyTestServer.StartAsync(log: log);
        using var client = new TcpClient(AddressFamily.InterNetwork);
        await client.ConnectAsync(IPAddress.Loopback, server.Url.Port, Cancel);
        var stream = client.GetStream();

        await stream.WriteAsync("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"u8.ToArray(), Cancel);
        await stream.WriteAsync(new byte[] { 0, 0, 0, 4, 0, 0, 0, 0, 0 }, Cancel); // SETTINGS
        // HEADERS of stream 1: GET, http, /, and a name in capitals.
        await stream.WriteAsync(new byte[] { 0, 0, 8, 1, 5, 0, 0, 0, 1, 0x82, 0x86, 0x84, 0, 1, (byte)'X', 1, (byte)'y' }, Cancel);

        var line = await log.First.Task.WaitAsync(Patience, PacedClock.Shared, Cancel);
        Assert.Contains($"{client.Client.LocalEndPoint}", line, StringComparison.Ordinal);
        Assert.Contains("invalid_request_headers", line, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Connection_ThatEndsInOrder_IsNotLogged()
    {
        var log = new Lines();
        await using (var server = await ProxyTestServer.StartAsync(log: log))
        {
            await server.AddAsync("rpc", EndpointProtocol.H2C, H2cScript.Serve((service, id) => service.HeadAsync(id, isLast: true, (":status", "204"))));
            using var client = server.CreateClient("rpc", HttpVersion.Version20);
            using var response = await client.GetAsync("/", Cancel);
            Assert.Equal(HttpStatusCode.NoContent, response.StatusCode);
        }

        Assert.False(log.First.Task.IsCompleted);
    }

    private sealed class Lines : ILoggerProvider, ILogger
    {
        public TaskCompletionSource<string> First { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public ILogger CreateLogger(string categoryName) => this;

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
        {
            if (eventId.Id == 2121)
                First.TrySetResult(formatter(state, exception));
        }

        public void Dispose()
        {
            // It holds nothing.
        }
    }
}
