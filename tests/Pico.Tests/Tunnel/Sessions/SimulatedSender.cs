using Pico.Tunnel.Resuming;
using Pico.Tunnel.Sessions;

namespace Pico.Tests.Tunnel.Sessions;

/// <summary>An agent or a forwarder with its real budget and logs, whose transfers run in simulated time. It checks the budget after each step.</summary>
internal sealed class SimulatedSender
{
    /// <summary>The length of a step, in milliseconds.</summary>
    public const int Step = 5;

    private const int Batch = 128 * 1024;

    private readonly TestClock _time = new();
    private readonly ReplayBudget _memory;
    private readonly SessionBudget _budget;
    private readonly Queue<int> _batches = new(); // when each one in the tunnel's log is acknowledged

    public SimulatedSender(long budget)
    {
        _memory = new ReplayBudget(budget);
        _budget = new SessionBudget(_memory, _time);
    }

    public List<SimulatedTransfer> Transfers { get; } = [];

    /// <summary>In milliseconds.</summary>
    public int Now { get; private set; }

    /// <summary>While streams wait for it, a tunnel fills its log as far as it may.</summary>
    public int WaitingStreams { get; set; }

    public long HeldBySessions => _memory.HeldBySessions;

    public long HeldByTunnel => _memory.Held;

    public SimulatedTransfer Start(SimulatedPath path, int rate, string endpoint = SessionBudget.AnyEndpoint, long length = long.MaxValue)
    {
        Transfers.Add(new SimulatedTransfer(_budget, endpoint, path, length) { Rate = rate });
        return Transfers[^1];
    }

    /// <summary>Lets so many <paramref name="milliseconds"/> pass.</summary>
    public void Run(int milliseconds)
    {
        for (var end = Now + milliseconds; Now < end; Now += Step)
        {
            _time.Advance(TimeSpan.FromMilliseconds(Step));
            FillTunnel();
            foreach (var transfer in Transfers)
            {
                transfer.Run(Now);
                if (transfer.Sender.IsHeldBack && _budget.TryBeginSearch(transfer.Sender.Endpoint))
                    MakeRoom();
            }

            Assert.Equal(Transfers.Sum(static transfer => (long)transfer.Sender.Held), HeldBySessions);
            Assert.True(HeldBySessions <= _memory.Total && _memory.Free >= -(ReplayBudget.LeastShare + Batch), $"{_memory.Free} bytes are free");
        }
    }

    /// <summary>The bytes that the reader of <paramref name="transfer"/> takes in each of the next seconds.</summary>
    public long MeasureRate(SimulatedTransfer transfer, int seconds = 4)
    {
        var before = transfer.Taken;
        Run(seconds * 1000);
        return (transfer.Taken - before) / seconds;
    }

    private void MakeRoom()
    {
        foreach (var chosen in _budget.ChooseDropped(Transfers.ConvertAll(static transfer => transfer.Sender)))
            Transfers.Single(transfer => transfer.Sender == chosen).Drop();
    }

    private void FillTunnel()
    {
        for (; _batches.TryPeek(out var due) && due <= Now; _batches.Dequeue())
            _memory.Add(-Batch);
        for (; WaitingStreams > 0 && _memory.Held < _memory.ShareOf(WaitingStreams); _batches.Enqueue(Now + 80))
            _memory.Add(Batch);
    }
}
