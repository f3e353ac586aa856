using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using Pico.Benchmarks.Scale.Fleet;

namespace Pico.Benchmarks.Soak;

/// <summary>A client's connection whose bytes are checked. By default, its service is a <see cref="DatabaseService"/> that echoes.</summary>
internal class CheckedConnection(string endpoint, Stream stream) : IDisposable
{
    /// <summary>The endpoint that it leads to.</summary>
    public string Endpoint => endpoint;

    /// <summary>Its bytes.</summary>
    protected Stream Stream => stream;

    /// <summary>Opens a TCP connection.</summary>
    public static async Task<NetworkStream> ConnectAsync(IPEndPoint address, CancellationToken cancellationToken)
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            await socket.ConnectAsync(address, cancellationToken);
            return new(socket, ownsSocket: true);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    /// <summary>Greets the service, and waits for its first answer.</summary>
    public virtual async Task BeginAsync(CancellationToken cancellationToken)
    {
        await stream.WriteAsync(new[] { DatabaseService.Echo }, cancellationToken);
        await CheckAsync(32, cancellationToken);
    }

    /// <summary>Asks for an answer of <paramref name="size"/> bytes, a multiple of 32, and throws unless each is right.</summary>
    public virtual async Task CheckAsync(int size, CancellationToken cancellationToken)
    {
        var (sent, received) = (RandomNumberGenerator.GetBytes(size), new byte[size]);
        await Task.WhenAll(stream.WriteAsync(sent, cancellationToken).AsTask(), stream.ReadExactlyAsync(received, cancellationToken).AsTask());
        if (sent.AsSpan().CommonPrefixLength(received) is var right && right < size)
            throw new BenchmarkException($"Byte {right} of an echo of {size} bytes from {endpoint} is wrong.");
    }

    /// <summary>Half-closes a connection without TLS, and waits until the service has closed too.</summary>
    public async Task CloseAsync(CancellationToken cancellationToken)
    {
        ((NetworkStream)stream).Socket.Shutdown(SocketShutdown.Send);
        if (await stream.ReadAsync(new byte[1], cancellationToken) > 0)
            throw new BenchmarkException($"{endpoint} sent a byte too many.");
    }

    /// <summary>Waits until Pico cuts the idle connection. A cut must be a reset, and never look like an orderly end.</summary>
    public async Task WaitForCutAsync(CancellationToken cancellationToken)
    {
        try
        {
            var count = await stream.ReadAsync(new byte[1], cancellationToken);
            throw new BenchmarkException($"A connection to {endpoint} got {(count == 0 ? "an orderly end" : "a byte")} in place of a reset.");
        }
        catch (IOException)
        {
            // This is the reset.
        }
    }

    /// <inheritdoc/>
    public void Dispose() => stream.Dispose();
}
