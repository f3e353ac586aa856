using System.Globalization;
using Pico.Benchmarks.Reports;

namespace Pico.Benchmarks.Soak;

/// <summary>
/// Plays the events of a vendor's year, as fast as the programs take them.
/// <code>
///   pool, transaction ─▶ sidecar ═▶ HAProxy ═▶ three nodes ◀═ HAProxy ◀═ agents ─▶ PostgreSQL, nginx, an echo, a database that hangs
/// </code>
/// Each period has the same steps. (1) Customers are invited. At the start of each half, clients give up on databases that hang.
/// (2) Tokens, jobs, customers and restarts come all at once, while nodes roll and crash.
/// (3) Certificates are renewed, and more tokens come without a roll. So each period leaves the sidecar with as many former tunnels as it keeps.
/// (4) The pool and the status are checked, and the processes are measured at rest.
/// </summary>
internal sealed class SoakRun : IDisposable
{
    /// <summary>The tokens of step 3.</summary>
    private const int CalmSidecarTokens = 80, CalmAgentTokens = 10;

    /// <summary>One of so many queries of the transaction is followed by a large one.</summary>
    private const int QueriesPerDump = 20, DumpSize = 1 << 20;

    private static readonly TimeSpan TrafficPause = TimeSpan.FromMilliseconds(100);

    /// <summary>The clock is not faster than in life, and a node forgets a departed endpoint only after ten minutes.</summary>
    private static readonly TimeSpan LongestExpiry = TimeSpan.FromMinutes(12);

    /// <summary>A node drops a job's token so long after it was made: its lifetime, the clock skew, and the cache's delay.</summary>
    private static readonly TimeSpan TokenExpiry = TimeSpan.FromSeconds(55);

    private readonly SoakContext _context;
    private readonly YearPlan _plan;
    private readonly SoakServices _services;
    private readonly SoakCluster _cluster;
    private readonly StandingAgents _agents;
    private readonly SoakSidecar _sidecar;
    private readonly WorkerPool _pool;
    private readonly TrialCustomers _trials;
    private readonly ProxyClients _clients;
    private readonly ImpatientClients _impatient;
    private readonly HoldingsReader _holdings;
    private readonly StatusCheck _status;
    private readonly long _start;
    private Task _tokensExpired = Task.CompletedTask;
    private int _rows;

    /// <summary>Prepares a run.</summary>
    public SoakRun(SoakContext context, YearPlan plan)
    {
        (_context, _plan, _start) = (context, plan, context.Time.GetTimestamp());
        _services = new(context);
        _cluster = new(context);
        var records = new CustomerRecords(context, _cluster);
        _agents = new(context, _cluster, records);
        _sidecar = new(context, _cluster);
        _pool = new(context, _sidecar);
        _trials = new(context, records, _sidecar);
        _clients = new(context, _cluster);
        _impatient = new(context, _cluster, _sidecar, _clients);
        _status = new(context, _cluster);
        _holdings = new(context, _cluster.Oldest, _sidecar, _agents);
    }

    /// <summary>Runs to the end, and gives the figures in Markdown. Throws at the first failure.</summary>
    public async Task<string> RunAsync()
    {
        var programs = _context.Programs.ToList();
        var year = PlayYearAsync();
        await _context.RunTogetherAsync(year, RepeatDuringAsync(year, CheckProgramsAsync)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (_context.Failure is not { } failure)
            return await year;
        Say($"The run has failed at {_context.Time.GetUtcNow():u}. The programs' logs are in {_context.Logs}.");
        // A client can notice that a program dies before its exit is known. That exit is then the better message.
        await Task.Delay(TimeSpan.FromSeconds(1), _context.Time, CancellationToken.None);
        await CheckProgramsAsync();
        throw new BenchmarkException(failure is ProgramException ? failure.Message : failure.ToString());

        Task CheckProgramsAsync()
        {
            programs.ForEach(program => program.ThrowIfExited());
            return Task.CompletedTask;
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _pool.Dispose();
        _cluster.Dispose();
        _services.Dispose();
    }

    private async Task<string> PlayYearAsync()
    {
        await _services.StartAsync();
        await _agents.InviteAsync(_services);
        await _cluster.StartAsync();
        await _agents.StartAsync(_services);
        await _sidecar.StartAsync();
        await _clients.DownloadAtOldestAsync();
        using var transaction = (PostgresConnection)await _sidecar.OpenAsync(StandingAgents.Database);
        await QueryAsync(transaction, "begin; create table ledger (entry int)", expected: null);

        var measured = new List<IReadOnlyList<Holdings>>();
        for (var period = 0; period < _plan.Periods; period++)
        {
            Say($"Period {period + 1} of {_plan.Periods} begins.");
            var events = PlayPeriodAsync(period);
            await _context.RunTogetherAsync(
                events,
                RepeatDuringAsync(events, _clients.DownloadAsync),
                RepeatDuringAsync(events, () => InsertAsync(transaction)),
                RepeatDuringAsync(events, _status.CheckSteadyAgentsAsync));
            Say("Its events are over.");
            await _pool.CheckAsync(); // 4
            // Only the measurement after each half is judged, so the others need not wait.
            var isJudged = (period + 1) % (_plan.Periods / 2) == 0;
            if (isJudged)
                await _context.RunTogetherAsync(_tokensExpired, _impatient.WaitUntilReleasedAsync());
            await _context.PollAsync(_status.FindFalseWarningAsync);
            measured.Add(isJudged ? await MeasureWithFormerTunnelsAsync() : await _holdings.ReadAsync());
            Say(string.Join("\n       ", measured[^1]));
        }

        var played = _context.Time.GetElapsedTime(_start);
        // This comes first, so that a repeated measurement has no more series of deleted customers than the one at the midpoint.
        if (_plan.WaitsForExpiries)
            await _context.PollAsync(FindDeletedSeriesAsync, LongestExpiry);
        var verdict = await WaitUntilLevelAsync(new(measured[(_plan.Periods / 2) - 1], measured[^1]));
        await _pool.CheckAsync();
        await QueryAsync(transaction, "commit; select count(*) from ledger", $"{_rows}");
        Say($"The run has passed. The agent with tokens has opened {await _agents.CountRenewedTunnelsAsync()} tunnels, and the transaction has {_rows} rows.");
        Say(string.Create(CultureInfo.InvariantCulture, $"The events took {played.TotalMinutes:0.0} minutes."));
        var losses = _cluster.Losses.Counts.Values.Sum().ToString("N0", CultureInfo.InvariantCulture);
        var lost = MarkdownTable.Of(["lost when a server stopped or crashed", "count"], [["requests and unprotected connections", losses]]);
        return $"{verdict.ToTable()}\n{lost}";
    }

    private async Task PlayPeriodAsync(int period)
    {
        await ForEachAsync(_plan.Hangs, _ => _impatient.GiveUpAsync()); // 1
        await _trials.InviteAsync(Share(_plan.Customers), _services.Echo);
        // No roll may relieve the sidecar of its former tunnels while the pool fills.
        if (period == 0)
            await _pool.RenewAsync(WorkerPool.Size);

        await _context.RunTogetherAsync( // 2
            _pool.RenewAsync(Share(_plan.SidecarTokens).Length - CalmSidecarTokens),
            _agents.RenewAsync(Share(_plan.AgentTokens).Length - CalmAgentTokens),
            RunJobsAsync(),
            _trials.UseAndDeleteAsync(),
            ForEachAsync(_plan.AgentRestarts, number => _agents.RestartAsync(number, _sidecar)),
            ReplaceNodesAsync());

        await ForEachAsync(_plan.Certificates, _cluster.RenewCertificatesAsync); // 3
        await _context.RunTogetherAsync(BuildUpFormerTunnelsAsync(), _agents.RenewAsync(CalmAgentTokens));

        int[] Share(int total) => _plan.Share(total, period);

        async Task ForEachAsync(int total, Func<int, Task> play)
        {
            foreach (var number in Share(total))
                await play(number);
        }

        async Task RunJobsAsync()
        {
            await _clients.RunJobsAsync(Share(_plan.Jobs));
            if (_plan.WaitsForExpiries)
                _tokensExpired = _context.DelayAsync(TokenExpiry);
        }

        async Task ReplaceNodesAsync()
        {
            await _context.DelayAsync(TimeSpan.FromSeconds(1)); // the other events are under way by then
            await ForEachAsync(_plan.Crashes, _cluster.CrashAsync);
            await ForEachAsync(_plan.Rolls, _ => _cluster.RollAsync());
        }
    }

    private async Task BuildUpFormerTunnelsAsync()
    {
        await _pool.RenewAsync(CalmSidecarTokens - 1);
        // The sidecar is slower to move a session that has been idle since its last move. So all are used before the last token.
        await _pool.CheckAsync();
        await _pool.RenewAsync(1);
    }

    /// <summary>
    /// An agent that changes its node moves sessions, which closes the sidecar's former tunnels. Those take memory and descriptors at both ends,
    /// so they are built up again to make two measurements comparable.
    /// </summary>
    private async Task<IReadOnlyList<Holdings>> MeasureWithFormerTunnelsAsync()
    {
        const int UsualTunnels = 55, MaxRepeats = 2;
        var held = await _holdings.ReadAsync();
        for (var i = 0; i < MaxRepeats && held.Max(process => process.Tunnels) < UsualTunnels; i++)
        {
            await BuildUpFormerTunnelsAsync();
            held = await _holdings.ReadAsync();
        }

        return held;
    }

    /// <summary>Idle threads, streams and buffers go within a minute, so the last measurement is repeated for that long.</summary>
    private async Task<SoakVerdict> WaitUntilLevelAsync(SoakVerdict verdict)
    {
        if (verdict.FindGrowth() is not { } growth)
            return verdict;
        Say($"{growth} The run measures again.");
        await _context.PollAsync(MeasureAsync, TimeSpan.FromMinutes(1));
        return verdict;

        async Task<string?> MeasureAsync() => (verdict = verdict with { End = await MeasureWithFormerTunnelsAsync() }).FindGrowth();
    }

    private async Task<string?> FindDeletedSeriesAsync()
    {
        var kept = (await _cluster.Oldest.ReadAsync("/metrics")).Split('\n').Where(line => TrialCustomers.FindNumber(line) < _plan.Customers / 2).ToList();
        return kept.Count == 0 ? null : $"The oldest node has {kept.Count} series of customers who were deleted in the first half, such as {kept[0]}.";
    }

    private async Task InsertAsync(PostgresConnection transaction)
    {
        await QueryAsync(transaction, $"insert into ledger values ({++_rows}) returning entry", $"{_rows}");
        if (_rows % QueriesPerDump == 0)
            await _context.RunStepAsync("A large query of the open transaction", token => transaction.CheckAsync(DumpSize, token));
    }

    private Task QueryAsync(PostgresConnection transaction, string sql, string? expected) =>
        _context.RunStepAsync("A query of the open transaction", token => transaction.ExpectAsync(sql, expected, token));

    private async Task RepeatDuringAsync(Task other, Func<Task> action)
    {
        while (!other.IsCompleted)
        {
            await action();
            await _context.DelayAsync(TrafficPause);
        }
    }

    private void Say(string text) => Console.WriteLine($"{_context.Time.GetElapsedTime(_start):mm\\:ss}  {text}");
}
