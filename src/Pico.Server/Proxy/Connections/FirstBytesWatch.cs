namespace Pico.Server.Proxy.Connections;

/// <summary>A connection feature that reports when the client of an HTTP endpoint does not speak HTTP.</summary>
internal sealed class FirstBytesWatch
{
    /// <summary>A client that is silent for this long probably waits for a greeting, as MySQL's does. Its connection stays open.</summary>
    public static readonly TimeSpan Patience = TimeSpan.FromSeconds(2);

    private readonly ITimer? _silence;
    private Action? _report;

    /// <summary>Starts watching. Calls <paramref name="report"/> at most once, if the client speaks another protocol or stays silent.</summary>
    public FirstBytesWatch(Action? report, TimeProvider time)
    {
        _report = report;
        _silence = report is null ? null : time.CreateTimer(_ => Report(), null, Patience, Timeout.InfiniteTimeSpan);
    }

    /// <summary>What the client has begun with.</summary>
    public FirstBytesKind Kind { get; private set; }

    /// <summary>True if the client was refused, because it began another protocol.</summary>
    public bool IsRefused => Kind is FirstBytesKind.Tls or FirstBytesKind.NotHttp;

    /// <summary>Records the detected protocol and stops the timer. It is called even if no byte arrived.</summary>
    public void Record(FirstBytesKind kind)
    {
        _silence?.Dispose();
        Kind = kind;
        if (IsRefused)
            Report();
    }

    private void Report() => Interlocked.Exchange(ref _report, null)?.Invoke();
}
