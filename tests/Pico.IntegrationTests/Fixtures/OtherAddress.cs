using System.Net;
using System.Net.Sockets;

namespace Pico.IntegrationTests.Fixtures;

/// <summary>A way to a server on loopback on which agents come from 127.0.0.2, as if they were on another machine.</summary>
internal sealed class OtherAddress : IAsyncDisposable
{
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly CancellationTokenSource _stop = new();
    private readonly Task _accepting;

    public OtherAddress(Uri server)
    {
        _listener.Start();
        _accepting = AcceptAsync(server, _stop.Token);
    }

    /// <summary>Where agents connect.</summary>
    public Uri Url => new($"ws://{_listener.LocalEndpoint}");

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _accepting.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _listener.Dispose();
        _stop.Dispose();
    }

    private static async Task JoinAsync(TcpClient agent, Uri server, CancellationToken cancellationToken)
    {
        using var node = new TcpClient(new IPEndPoint(IPAddress.Parse("127.0.0.2"), 0));
        using (agent)
        {
            await node.ConnectAsync(IPAddress.Parse(server.Host), server.Port, cancellationToken);
            var (near, far) = (agent.GetStream(), node.GetStream());
            await Task.WhenAny(near.CopyToAsync(far, cancellationToken), far.CopyToAsync(near, cancellationToken));
        }
    }

    private async Task AcceptAsync(Uri server, CancellationToken cancellationToken)
    {
        while (true)
            _ = JoinAsync(await _listener.AcceptTcpClientAsync(cancellationToken), server, cancellationToken);
    }
}
