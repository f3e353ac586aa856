using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;

namespace Pico.Tests.Server.Upstreams;

/// <summary>A TCP proxy on loopback in front of nodes. It cuts or silences its connections when told to.</summary>
internal sealed class TestBalancer : IDisposable
{
    private readonly TcpListener _listener;
    private readonly ConcurrentDictionary<Socket, bool> _isSilent = new();
    private readonly ConcurrentDictionary<Socket, Task> _waitsFor = new();
    private volatile IPEndPoint? _target;
    private volatile TaskCompletionSource? _held;
    private int _passed;

    public TestBalancer(IPEndPoint target, IPAddress? address = null)
    {
        _target = target;
        _listener = new(address ?? IPAddress.Loopback, 0);
        _listener.Start();
        _ = AcceptAsync();
    }

    /// <summary>For a test that counts dials. At 127.0.0.1, another test's agent may still dial the port that its server has released.</summary>
    public static IPAddress Secluded { get; } = OperatingSystem.IsLinux() ? IPAddress.Parse("127.0.97.1") : IPAddress.Loopback;

    public Uri Url => new($"ws://{_listener.LocalEndpoint}");

    /// <summary>Where new connections go; null closes them.</summary>
    public IPEndPoint? Target { get => _target; set => _target = value; }

    /// <summary>How many connections it has passed on to a node.</summary>
    public int Passed => Volatile.Read(ref _passed);

    /// <summary>Resets the present connections at both ends.</summary>
    public void Cut()
    {
        foreach (var socket in _isSilent.Keys)
            socket.Close(timeout: 0);
    }

    /// <summary>The present connections pass nothing any more, not even their end.</summary>
    public void Silence()
    {
        foreach (var socket in _isSilent.Keys)
            _isSilent[socket] = true;
    }

    /// <summary>The present connections pass nothing until <see cref="Release"/>, and lose nothing.</summary>
    public void Hold()
    {
        _held = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        foreach (var socket in _isSilent.Keys)
            _waitsFor[socket] = _held.Task;
    }

    /// <summary>Ends <see cref="Hold"/>.</summary>
    public void Release() => _held?.TrySetResult();

    public void Dispose()
    {
        _listener.Dispose();
        Cut();
    }

    private async Task AcceptAsync()
    {
        try
        {
            while (true)
                _ = JoinAsync(await _listener.AcceptSocketAsync());
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException or InvalidOperationException)
        {
            // Over.
        }
    }

    private async Task JoinAsync(Socket near)
    {
        var far = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = near.NoDelay = true };
        (_isSilent[near], _isSilent[far]) = (false, false);
        if (_target is { } target)
        {
            Interlocked.Increment(ref _passed);
            await far.ConnectAsync(target).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await Task.WhenAny(PassAsync(near, far), PassAsync(far, near));
        }

        if (_isSilent[near])
            return;
        near.Dispose();
        far.Dispose();
    }

    private async Task PassAsync(Socket from, Socket to)
    {
        var buffer = new byte[16 * 1024];
        while (await from.ReceiveAsync(buffer.AsMemory()) is > 0 and var count)
        {
            await _waitsFor.GetValueOrDefault(from, Task.CompletedTask);
            if (!_isSilent[from])
                await to.SendAsync(buffer.AsMemory(0, count));
        }
    }
}
