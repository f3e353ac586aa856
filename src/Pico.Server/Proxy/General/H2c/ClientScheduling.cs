using System.Reflection;
using System.Runtime.CompilerServices;
using System.Threading.Channels;
using System.Threading.Tasks.Sources;
using Pico.Tunnel.Connections;
using Pico.Tunnel.Streams;

namespace Pico.Server.Proxy.General.H2c;

/// <summary>
/// Keeps .NET's HTTP/2 client on the thread that got the event. It would go to the thread pool to write each frame, and to hand over each part of a response.
/// Here it does both inline, and Pico's side yields to the <see cref="Trampoline"/>, so that nothing else runs within the client's loops and locks.
/// </summary>
/// <remarks>The client has no public settings for this. Http2SchedulingTests fail if a new runtime has renamed these members.</remarks>
internal static class ClientScheduling
{
    private const string ConnectionType = "System.Net.Http.Http2Connection";
    private const string CallType = $"{ConnectionType}+Http2Stream";

    // An accessor cannot return a field whose type is internal.
    private static readonly FieldInfo CallOfBody =
        Type.GetType($"{CallType}+Http2ReadWriteStream, System.Net.Http")!.GetField("_http2Stream", BindingFlags.Instance | BindingFlags.NonPublic)!;

    /// <summary>Makes whoever queues a frame also write it to the connection. It applies to the process's later HTTP/2 connections.</summary>
    public static void WriteInline() => WriteQueueOptions(null).AllowSynchronousContinuations = true;

    /// <summary>Has the response's head handed over inline. The request must be sent by <see cref="AwaitHeadAsync"/>.</summary>
    /// <param name="requestBody">The stream that the client has given to the request's content.</param>
    public static void ReadHeadInline(Stream requestBody)
    {
        if (FindCall(requestBody) is { } call)
            WaitOf(call).RunContinuationsAsynchronously = false;
    }

    /// <summary>Continues once the client has read the frames that came with the head, so that a small response is passed on in one piece.</summary>
    public static async Task<HttpResponseMessage> AwaitHeadAsync(Task<HttpResponseMessage> sending)
    {
        await ((Task)sending).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await YieldAsync(sending.IsCompletedSuccessfully);
        return await sending;
    }

    /// <summary>Returns a stream that owns <paramref name="responseBody"/>, and whose reads are completed inline.</summary>
    public static Stream ReadInline(Stream responseBody) => FindCall(responseBody) is { } call ? new InlineBody(responseBody, call) : responseBody;

    private static object? FindCall(Stream body) => CallOfBody.DeclaringType!.IsInstanceOfType(body) ? CallOfBody.GetValue(body) : null;

    // A connection's end fails all of its calls at once, and exceptions are slow.
    private static Trampoline.Awaitable YieldAsync(bool hasSucceeded) => hasSucceeded ? Trampoline.Yield() : Trampoline.YieldToPool();

    [UnsafeAccessor(UnsafeAccessorKind.StaticField, Name = "s_channelOptions")]
    private static extern ref UnboundedChannelOptions WriteQueueOptions([UnsafeAccessorType($"{ConnectionType}, System.Net.Http")] object? connection);

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_waitSource")]
    private static extern ref ManualResetValueTaskSourceCore<bool> WaitOf([UnsafeAccessorType($"{CallType}, System.Net.Http")] object call);

    private sealed class InlineBody(Stream body, object call) : DelegatingStream(body)
    {
        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
        {
            var reading = Inner.ReadAsync(buffer, cancellationToken);
            if (reading.IsCompleted)
                return reading;
            // Each read sets this anew. If its data has come meanwhile, it continues on the thread pool.
            WaitOf(call).RunContinuationsAsynchronously = false;
            return AwaitAsync(reading.AsTask());
        }

        [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
        private static async ValueTask<int> AwaitAsync(Task<int> reading)
        {
            await ((Task)reading).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await YieldAsync(reading.IsCompletedSuccessfully);
            return await reading;
        }
    }
}
