using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;

namespace Pico.TestSupport;

/// <summary>
/// A TCP proxy on loopback, in place of a balancer or a network. It cuts, silences or holds its connections when told to.
/// It passes a half-close on only over a <see cref="Path"/>. Otherwise the end of either direction closes both.
/// </summary>
public sealed class TcpRelay : IDisposable, IAsyncDisposable
{
    private readonly TcpListener _listener;
    private readonly ConcurrentDictionary<Socket, bool> _isSilent = new();
    private readonly ConcurrentDictionary<Socket, Task> _waitsFor = new();
    private volatile IPEndPoint? _target;
    private volatile TaskCompletionSource? _held;
    private int _passed;

    /// <summary>Relays to a port of 127.0.0.1.</summary>
    public TcpRelay(int targetPort)
        : this(new IPEndPoint(IPAddress.Loopback, targetPort))
    {
    }

    /// <summary>Relays from a free port of <paramref name="address"/>, or of 127.0.0.1.</summary>
    public TcpRelay(IPEndPoint target, IPAddress? address = null)
    {
        _target = target;
        _listener = new(address ?? IPAddress.Loopback, 0);
        _listener.Start();
        _ = AcceptAsync();
    }

    /// <summary>For a test that counts dials. At 127.0.0.1, another test's agent may still dial the port that its server has released.</summary>
    public static IPAddress Secluded { get; } = OperatingSystem.IsLinux() ? IPAddress.Parse("127.0.97.1") : IPAddress.Loopback;

    public Uri Url => new($"ws://{_listener.LocalEndpoint}");

    public int Port => ((IPEndPoint)_listener.LocalEndpoint).Port;

    /// <summary>What the target gets first on each connection, such as a PROXY protocol header.</summary>
    public byte[] Preamble { get; init; } = [];

    /// <summary>The delay and the rate of each direction; null for none.</summary>
    public DelayedPath? Path { get; init; }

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

    public ValueTask DisposeAsync()
    {
        Dispose();
        return ValueTask.CompletedTask;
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
            await ConnectAsync(far, target).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            Task[] directions = [PassAsync(near, far), PassAsync(far, near)];
            var first = await Task.WhenAny(directions);
            if (Path is not null && first.IsCompletedSuccessfully)
                await Task.WhenAll(directions).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        if (_isSilent[near])
            return;
        near.Dispose();
        far.Dispose();
    }

    private async Task ConnectAsync(Socket far, IPEndPoint target)
    {
        await far.ConnectAsync(target);
        if (Preamble.Length > 0)
            await far.SendAsync(Preamble.AsMemory());
    }

    private Task PassAsync(Socket from, Socket to)
    {
        return Path is null ? CopyAsync() : DelayAsync(Path);

        async Task DelayAsync(DelayedPath path)
        {
            await path.CarryAsync(from, DeliverAsync);
            to.Shutdown(SocketShutdown.Send);
        }

        async Task CopyAsync()
        {
            var buffer = new byte[16 * 1024];
            while (await from.ReceiveAsync(buffer.AsMemory()) is > 0 and var count)
                await DeliverAsync(buffer.AsMemory(0, count));
        }

        async Task DeliverAsync(ReadOnlyMemory<byte> data)
        {
            await _waitsFor.GetValueOrDefault(from, Task.CompletedTask);
            if (!_isSilent[from])
                await to.SendAsync(data);
        }
    }
}
