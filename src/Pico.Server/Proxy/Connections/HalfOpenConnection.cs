using System.Diagnostics.CodeAnalysis;
using Microsoft.AspNetCore.Connections;
using Pico.Server.Node;

namespace Pico.Server.Proxy.Connections;

/// <summary>
/// A connection as Kestrel's HTTP/1.1 sees it: that the client has ended its side does not close it, as long as the client's machine is there. Kestrel would else abort a request whose client
/// only waits for the answer. A feature of itself.
/// </summary>
internal sealed class HalfOpenConnection : LentConnection
{
    /// <summary>How often the kernel is asked whether a client that has ended its side is still there.</summary>
    private static readonly TimeSpan LookInterval = TimeSpan.FromSeconds(5);

    [SuppressMessage("Reliability", "CA2213:Disposable fields should be disposed", Justification = "Whoever has its token may outlive this, and there is no timer in it.")]
    private readonly CancellationTokenSource _closed = new();
    private readonly CancellationTokenRegistration _ended;
    private readonly TimeProvider _time;
    private readonly Lock _access = new();
    private ITimer? _timer; // under _access
    private bool _isOver;   // under _access
    private volatile bool _endsInOrder;

    public HalfOpenConnection(ConnectionContext inner, TimeProvider time)
        : base(inner)
    {
        _time = time;
        Fin = new ClientFin(time, () => ArrivedInput.Of(inner), _closed.Cancel);
        Transport = new DuplexPipe(new LateEndReader(inner.Transport.Input), inner.Transport.Output);
        ConnectionClosed = _closed.Token;
        Features.Set(this);
        _ended = inner.ConnectionClosed.UnsafeRegister(static state => ((HalfOpenConnection)state!).OnEnded(), this);
    }

    /// <summary>Tells the service of the present request when the client has left.</summary>
    public ClientFin Fin { get; }

    /// <summary>True if the kernel knows that the connection is over in both directions.</summary>
    public bool IsReset => Inner.IsOver() == true;

    /// <summary>
    /// Makes a later abort close the connection gracefully. The client receives the output and detects the truncation from the length or the missing
    /// last chunk (RFC 9112 8).
    /// </summary>
    public void EndInOrder() => _endsInOrder = true;

    /// <inheritdoc/>
    public override void Abort(ConnectionAbortedException abortReason)
    {
        if (!_endsInOrder)
        {
            base.Abort(abortReason);
            return;
        }

        Features.Get<ConnectionWork>()?.Relayed?.Finish();
        Transport.Output.Complete(); // the transport sends what is there, and closes
    }

    /// <inheritdoc/>
    public override ValueTask DisposeAsync()
    {
        ITimer? timer;
        lock (_access)
        {
            _isOver = true;
            timer = _timer;
        }

        timer?.Dispose();
        _ended.Unregister();
        return base.DisposeAsync(); // the real one is whose it was
    }

    private void OnEnded()
    {
        if (IsGone())
        {
            _closed.Cancel();
            return;
        }

        Fin.Record();
        lock (_access)
        {
            if (!_isOver)
                _timer = _time.CreateTimer(static state => ((HalfOpenConnection)state!).Look(), this, LookInterval, LookInterval);
        }
    }

    private void Look()
    {
        if (IsGone())
            _closed.Cancel();
    }

    private bool IsGone() => Inner.IsOver() != false;
}
