using System.Threading.Channels;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Pico.Options.Tasks;
using Pico.Server.Limits.Memory;

namespace Pico.Server.Proxy.General;

/// <summary>
/// Bounds the HTTP/2 streams that a full server has refused, and that Kestrel keeps for seconds because their client has not ended them.
/// Beyond that bound, a refusal waits. Its stream then counts against its connection's limit, which slows the client down. Any thread.
/// </summary>
/// <param name="ledger">Has the plan.</param>
/// <param name="time">The clock.</param>
internal sealed class RefusedStreams(MemoryLedger ledger, TimeProvider time)
{
    /// <summary>Kestrel's five seconds, and the second until its next heartbeat.</summary>
    public static readonly TimeSpan KeptFor = TimeSpan.FromSeconds(6);

    private const int StreamBytes = 8 * 1024;

    /// <summary>It has one item for each place that is taken.</summary>
    private readonly Channel<bool> _taken = Channel.CreateBounded<bool>((int)Math.Clamp(ledger.Plan.RefusedStreams / StreamBytes, 1, int.MaxValue));

    /// <summary>Waits until the request of <paramref name="context"/> may be refused. Null if it needs no place, or its client has left.</summary>
    public static async ValueTask<Place?> TakeAsync(HttpContext context)
    {
        var hasBody = context.Features.Get<IHttpRequestBodyDetectionFeature>()?.CanHaveBody == true;
        if (!hasBody || context.Features.Get<RefusedStreams>() is not { } streams)
            return null;
        var taking = streams._taken.Writer.WriteAsync(true, context.RequestAborted).AsTask();
        await taking.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return taking.IsCompletedSuccessfully ? new(streams) : null;
    }

    /// <summary>Connection middleware in front of Kestrel's HTTP/2.</summary>
    public Task OnConnectionAsync(ConnectionContext connection, ConnectionDelegate next)
    {
        connection.Features.Set(this);
        return next(connection);
    }

    private async Task ReleaseAsync(TimeSpan delay)
    {
        await Task.Delay(delay, time);
        _taken.Reader.TryRead(out _);
    }

    /// <summary>One refused stream's part of the bound. Dispose of it once, when the request ends.</summary>
    /// <param name="streams">What it is part of.</param>
    public sealed class Place(RefusedStreams streams) : IDisposable
    {
        /// <summary>True if the client has left its stream open.</summary>
        public bool IsKept { get; set; }

        /// <inheritdoc/>
        public void Dispose() => BackgroundTask.Watch(streams.ReleaseAsync(IsKept ? KeptFor : TimeSpan.Zero), "counting a refused stream");
    }
}
