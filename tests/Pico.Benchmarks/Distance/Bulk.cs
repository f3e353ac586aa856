namespace Pico.Benchmarks.Distance;

/// <summary>Transfers without an end, each on a connection of its own. They keep a line full until they are disposed.</summary>
internal sealed class Bulk : IAsyncDisposable
{
    /// <summary>More bytes than any line carries during a run.</summary>
    public const long Endless = 1L << 40;

    private readonly CancellationTokenSource _stop = new();
    private readonly Route _route;
    private readonly Transfer _transfer;
    private readonly LineClient _client;
    private readonly Task[] _transfers;

    /// <summary>Starts the transfers, and owns <paramref name="client"/>.</summary>
    public Bulk(Route route, LineClient client, Transfer transfer, int count)
    {
        (_route, _transfer, _client) = (route, transfer, client);
        _transfers = [.. Enumerable.Range(0, count).Select(_ => _client.TransferAsync(transfer, Endless, _stop.Token))];
    }

    /// <summary>How many of the transfers have broken.</summary>
    public int Failures => _transfers.Count(transfer => transfer.IsCompleted);

    private long ArrivedBytes => _transfer == Transfer.Upload ? _route.Service.ReceivedBytes(_client.UploadPath) : _client.ReceivedBytes;

    /// <summary>What arrives in the next <paramref name="duration"/>, in Mbit/s.</summary>
    public async Task<double> MeasureRateAsync(TimeSpan duration, CancellationToken cancellationToken)
    {
        var (start, before) = (_route.Time.GetTimestamp(), ArrivedBytes);
        await Task.Delay(duration, _route.Time, cancellationToken);
        return (ArrivedBytes - before) * 8 / _route.Time.GetElapsedTime(start).TotalMicroseconds;
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await Task.WhenAll(_transfers).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _client.Dispose();
        _stop.Dispose();
    }
}
