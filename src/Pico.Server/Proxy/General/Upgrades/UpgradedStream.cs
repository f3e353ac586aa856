using System.Buffers;
using System.IO.Pipelines;
using System.Runtime.CompilerServices;
using System.Text;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Pico.Server.Observing;
using Pico.Server.Proxy.Connections;
using Pico.Server.Proxy.Wire;
using Pico.Server.Upstreams.Access;
using Pico.Tunnel;

namespace Pico.Server.Proxy.General.Upgrades;

/// <summary>Accepts the client's side of an upgrade, and joins it with the stream as an <see cref="UpgradedClient"/>.</summary>
internal static class UpgradedStream
{
    private const int BufferSize = 16 * 1024;

    /// <summary>Makes the service's 101 the client's answer; for extended CONNECT that is 200, without what only HTTP/1.1 has.</summary>
    public static void Apply(HttpContext context, UpgradeRequest upgrade, in ResponseHead response, ReadOnlySpan<byte> head, ReadOnlySpan<HeaderField> fields)
    {
        context.Response.StatusCode = upgrade.IsExtendedConnect ? StatusCodes.Status200OK : StatusCodes.Status101SwitchingProtocols;
        var hasOwnKey = upgrade is { IsExtendedConnect: true, HasClientsKey: false };
        var lines = new FieldLines(context.Response.Headers);
        foreach (ref readonly var field in fields)
        {
            var name = Encoding.ASCII.GetString(field.Name(head));
            var forClient = field.Known == KnownHeader.Upgrade ? !upgrade.IsExtendedConnect
                : !HopByHop.IsDropped(field, response.Connection, head, fields)
                    && field.Known is not (KnownHeader.ContentLength or KnownHeader.PicoError)
                    && !(hasOwnKey && name.Equals("Sec-WebSocket-Accept", StringComparison.OrdinalIgnoreCase));
            if (forClient)
                lines.Add(name, Encoding.Latin1.GetString(field.Value(head)));
        }

        lines.Complete();
    }

    /// <summary>Runs the stream to its end, with the service's side in <paramref name="stream"/>.</summary>
    public static async Task<ForwardResult> RunAsync(HttpContext context, UpgradeRequest upgrade, TunnelStream stream, ExchangeClock clock, RequestWatch? watch)
    {
        clock.Upgraded();
        stream.CarriesRequests = false;
        var work = context.Features.Get<ConnectionWork>();
        if (!upgrade.IsExtendedConnect)
            work?.Relayed?.Begin();
        var client = upgrade.IsExtendedConnect
            ? await context.Features.GetRequiredFeature<IHttpExtendedConnectFeature>().AcceptAsync()
            : await context.Features.GetRequiredFeature<IHttpUpgradeFeature>().UpgradeAsync();

        // No buffer is held while the client is silent.
        var input = PipeReader.Create(client, new StreamPipeReaderOptions(bufferSize: BufferSize, leaveOpen: true, useZeroByteReads: true));
        var upgraded = new UpgradedClient(input, stream)
        {
            Send = SendAsync,
            OnProgress = clock.Touch,
            OnStreamBroken = _ => clock.StreamBroke(),
            Eof = upgrade.IsExtendedConnect ? null : work?.WatchEof(),
            Permission = context.Features.Get<StreamWatch>(),
            Cancelled = clock.Token,
            Disconnected = context.RequestAborted,
        };
        clock.Fail(await upgraded.RunAsync(work, watch, clock.Time));
        await input.CompleteAsync();
        return new(clock.Reason, "The upgraded stream failed.", IsUpgraded: true);

        [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder))]
        async ValueTask SendAsync(ReadOnlySequence<byte> data)
        {
            clock.Touch();
            foreach (var segment in data)
            {
                await client.WriteAsync(segment, clock.Token);
                clock.Touch();
            }

            await client.FlushAsync(clock.Token);
        }
    }
}
