using System.Net;
using System.Net.Sockets;

namespace Pico.IntegrationTests.Operation;

/// <summary>Relays to a port of loopback, and reads its clients slowly. Unlike with a <see cref="DelayedPath"/>, the backlog stays with the sender.</summary>
internal sealed class SlowUplink : IDisposable
{
    private const int Segment = 1400;
    private const int TcpLevel = 6;
    private const int TcpMaxSegment = 2;

    private readonly Socket _listener = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { ReceiveBufferSize = 4 * Segment };

    public SlowUplink(int targetPort, int bytesPerSecond)
    {
        // Loopback's usual segments would not fit into the receive buffer.
        _listener.SetRawSocketOption(TcpLevel, TcpMaxSegment, BitConverter.GetBytes(Segment));
        _listener.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        _listener.Listen();
        _ = AcceptAsync(targetPort, bytesPerSecond);
    }

    public Uri Url => new($"ws://{_listener.LocalEndPoint}");

    public void Dispose() => _listener.Dispose();

    private static async Task RelayAsync(Socket accepted, int targetPort, double bytesPerSecond)
    {
        await using var near = new NetworkStream(accepted, ownsSocket: true);
        using var far = new TcpClient();
        await far.ConnectAsync(IPAddress.Loopback, targetPort);
        _ = far.GetStream().CopyToAsync(near);
        var buffer = new byte[Segment];
        while (await near.ReadAsync(buffer) is > 0 and var count)
        {
            await far.GetStream().WriteAsync(buffer.AsMemory(0, count));
            await Task.Delay(TimeSpan.FromSeconds(count / bytesPerSecond), TimeProvider.System);
        }
    }

    private async Task AcceptAsync(int targetPort, int bytesPerSecond)
    {
        while (true)
            _ = RelayAsync(await _listener.AcceptAsync(), targetPort, bytesPerSecond);
    }
}
