using System.Net;
using System.Net.Sockets;
using Pico.TestSupport.Lines;

namespace Pico.Benchmarks.Scale.Fleet;

/// <summary>Connections from several loopback addresses that send nothing. Each returns a second after it was closed or refused.</summary>
internal sealed class SilentStrangers : IAsyncDisposable
{
    /// <summary>How many there are.</summary>
    public const int Count = 1_000;

    private const int Addresses = 10;

    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);

    private readonly CancellationTokenSource _stop = new();
    private readonly Task _running;
    private int _connections;

    /// <summary>Starts them. <paramref name="port"/> is on the loopback of <paramref name="space"/>, or on the host's.</summary>
    public SilentStrangers(IPEndPoint port, NetworkSpace? space, TimeProvider time) =>
        _running = Task.WhenAll(Enumerable.Range(0, Count).Select(number => RunAsync(number, port, space, time)));

    /// <summary>How many connections they have opened so far.</summary>
    public int Connections => Volatile.Read(ref _connections);

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _stop.Dispose();
    }

    private async Task RunAsync(int number, IPEndPoint port, NetworkSpace? space, TimeProvider time)
    {
        var source = new IPEndPoint(new IPAddress([127, 2, 0, (byte)(1 + (number % Addresses))]), 0);
        for (var pause = Pause * number / Count; ; pause = Pause)
        {
            await Task.Delay(pause, time, _stop.Token);
            using var socket = space?.NewSocket() ?? new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
            try
            {
                socket.Bind(source);
                await socket.ConnectAsync(port, _stop.Token);
                Interlocked.Increment(ref _connections);
                await socket.ReceiveAsync(new byte[1], _stop.Token);
            }
            catch (SocketException)
            {
                // The server is down, or has reset the connection.
            }
        }
    }
}
