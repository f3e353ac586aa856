using Pico.Benchmarks.Database;
using Pico.Benchmarks.Distance;
using Pico.Benchmarks.Targets;
using Pico.TestSupport.Lines;

namespace Pico.Benchmarks.Customer;

/// <summary>
/// The line and the database of one way, which last for the whole run.
/// Each measurement gets a new tunnel and new connections, so that none inherits what TCP or Pico has learnt about another line.
/// </summary>
internal sealed class CustomerSite(CustomerWay way, Workspace workspace, TimeProvider time) : IAsyncDisposable
{
    private const int DatabasePort = 5432;
    private const string Connected = "connected";

    private static readonly TimeSpan RetryInterval = TimeSpan.FromMilliseconds(200);

    private readonly string _password = Guid.NewGuid().ToString("N");
    private readonly List<PsqlSession> _sessions = [];
    private readonly IdleConnections _idle = new();
    private Line? _line;
    private SiteService? _echo;
    private PostgresService? _database;
    private RunningTarget? _target;

    /// <summary>The way that leads to it.</summary>
    public CustomerWay Way => way;

    /// <summary>The run's folders and clock, and this site's line.</summary>
    public TargetContext Context => new(workspace, DatabasePort, Pico: null, time) { Line = _line };

    /// <summary>What carries its packets.</summary>
    public Wire Wire => _line!.Wire;

    /// <summary>The connections that <see cref="ConnectAsync"/> has opened.</summary>
    public IReadOnlyList<PsqlSession> Sessions => _sessions;

    /// <summary>Makes the line, and starts the database.</summary>
    public async Task StartAsync(LineShape shape)
    {
        _line = await Line.CreateAsync(shape, time, way.CongestionControl);
        _database = await Postgres.StartAtSiteAsync(Context, _password);
        _echo = way.IsHalfFull ? new(_line.Cloud) : null;
        await (_echo?.StartAsync(CancellationToken.None) ?? Task.CompletedTask);
    }

    /// <summary>Starts the tunnel, and opens connections. Each has answered one query.</summary>
    public async Task ConnectAsync(int connections, CancellationToken cancellationToken)
    {
        _target = way.StartTunnelAsync is { } start ? await start(Context) : new(way.Name, DatabasePort, []);
        await _target.WaitForAsync(Connected, "a query", TryOpenAsync, time, cancellationToken);
        if (way.IsHalfFull)
            await _idle.OpenAsync(_line!.Cloud, PicoWay.EchoPort, cancellationToken);
        await Task.WhenAll(Enumerable.Range(1, connections - 1).Select(_ => OpenAsync(cancellationToken)));
    }

    /// <summary>Ends the connections and the tunnel at once. A drain would take seconds.</summary>
    public async Task DisconnectAsync()
    {
        CloseSessions();
        _idle.Dispose();
        if (_target is null)
            return;
        // Only sshd has children. It ends before its clients, while it still has all of them.
        foreach (var process in _target.Processes.Reverse())
            await process.KillAsync();
        await _target.DisposeAsync();
        _target = null;
    }

    /// <summary>What its processes have said last.</summary>
    public string LastLines() => $"{_target?.LastLines()}\npostgres: {_database?.Process.LastLines()}";

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await DisconnectAsync();
        await (_database?.DisposeAsync() ?? ValueTask.CompletedTask);
        await (_echo?.DisposeAsync() ?? ValueTask.CompletedTask);
        await (_line?.DisposeAsync() ?? ValueTask.CompletedTask);
    }

    private async Task<string> TryOpenAsync(CancellationToken cancellationToken)
    {
        _database!.Process.ThrowIfExited();
        try
        {
            await OpenAsync(cancellationToken);
            return Connected;
        }
        catch (BenchmarkException failure)
        {
            CloseSessions();
            await Task.Delay(RetryInterval, time, cancellationToken);
            return failure.Message;
        }
    }

    private Task<double> OpenAsync(CancellationToken cancellationToken)
    {
        var host = way.StartTunnelAsync is null ? Line.PublicHost : "127.0.0.1";
        var address = $"host={Credentials.ServerName} hostaddr={host} port={_target!.Port} user=postgres password={_password} dbname=postgres";
        _sessions.Add(new(_line!.Cloud, $"{address} sslmode=verify-full sslrootcert='{workspace.Credentials.Certificate}' gssencmode=disable"));
        return _sessions[^1].QueryAsync(cancellationToken);
    }

    private void CloseSessions()
    {
        _sessions.ForEach(session => session.Dispose());
        _sessions.Clear();
    }
}
