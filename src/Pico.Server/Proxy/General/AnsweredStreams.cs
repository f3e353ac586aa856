using System.Threading.Channels;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Pico.Core.Tasks;
using Pico.Server.Limits.Memory;

namespace Pico.Server.Proxy.General;

/// <summary>
/// Bounds the HTTP/2 streams that have their response, and that Kestrel keeps for seconds because their client has not ended them. Any thread.
/// An admitted stream keeps a small reservation for that time. Refused streams have their own part of the plan, beyond which a refusal waits.
/// Its stream then counts against its connection's limit, which slows the client down.
/// </summary>
/// <param name="ledger">Has the plan and the reservations.</param>
/// <param name="time">The clock.</param>
internal sealed class AnsweredStreams(MemoryLedger ledger, TimeProvider time)
{
    /// <summary>Kestrel's five seconds, and the second until its next heartbeat.</summary>
    public static readonly TimeSpan KeptFor = TimeSpan.FromSeconds(6);

    /// <summary>It has one item for each place that is taken.</summary>
    private readonly Channel<bool> _taken =
        Channel.CreateBounded<bool>((int)Math.Clamp(ledger.Plan.RefusedStreams / Reservation.AnsweredStream.Heap, 1, int.MaxValue));

    /// <summary>Null unless the request of <paramref name="context"/> is an HTTP/2 request with a body.</summary>
    public static AnsweredStreams? Of(HttpContext context) =>
        context.Features.Get<IHttpRequestBodyDetectionFeature>()?.CanHaveBody == true ? context.Features.Get<AnsweredStreams>() : null;

    /// <summary>Waits until a request may be refused. Null if it was <paramref name="aborted"/> first.</summary>
    public async Task<Place?> TakePlaceAsync(CancellationToken aborted)
    {
        var taking = _taken.Writer.WriteAsync(true, aborted).AsTask();
        await taking.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return taking.IsCompletedSuccessfully ? new(this) : null;
    }

    /// <summary>Counts an admitted stream that its client has left open. If even that does not fit, the server admits no further ones.</summary>
    public void KeepAdmitted() => BackgroundTask.Watch(HoldReservationAsync(), "counting an answered stream");

    /// <summary>Connection middleware in front of Kestrel's HTTP/2.</summary>
    public Task OnConnectionAsync(ConnectionContext connection, ConnectionDelegate next)
    {
        connection.Features.Set(this);
        return next(connection);
    }

    private async Task HoldReservationAsync()
    {
        if (!ledger.TryTake(Reservation.AnsweredStream, MemoryPriority.Connection, out var charge))
            return;
        await Task.Delay(KeptFor, time);
        charge.Release();
    }

    private async Task ReleaseAsync(TimeSpan delay)
    {
        await Task.Delay(delay, time);
        _taken.Reader.TryRead(out _);
    }

    /// <summary>One refused stream's part of the bound. Dispose of it once, when the request ends.</summary>
    /// <param name="streams">What it is part of.</param>
    public sealed class Place(AnsweredStreams streams) : IDisposable
    {
        /// <summary>True if the client has left its stream open.</summary>
        public bool IsKept { get; set; }

        /// <inheritdoc/>
        public void Dispose() => BackgroundTask.Watch(streams.ReleaseAsync(IsKept ? KeptFor : TimeSpan.Zero), "counting a refused stream");
    }
}
