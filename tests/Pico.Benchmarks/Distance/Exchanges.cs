using System.Net.Sockets;

namespace Pico.Benchmarks.Distance;

/// <summary>Times small exchanges, such as the keystrokes of a session.</summary>
internal static class Exchanges
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    /// <summary>Sends one byte, and waits until it is back.</summary>
    public static async Task EchoAsync(Stream connection, CancellationToken cancellationToken)
    {
        var key = new byte[1];
        await connection.WriteAsync(key, cancellationToken);
        await connection.ReadExactlyAsync(key, cancellationToken);
    }

    /// <summary>Repeats an exchange for <paramref name="duration"/>, and gives the milliseconds of each. A failure counts as infinity.</summary>
    public static async Task<List<double>> RepeatAsync(
        Func<CancellationToken, Task> exchange, TimeSpan pause, TimeSpan duration, TimeProvider time, CancellationToken cancellationToken)
    {
        List<double> samples = [];
        for (var first = time.GetTimestamp(); time.GetElapsedTime(first) < duration;)
        {
            using var timeout = new CancellationTokenSource(Patience, time);
            using var either = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellationToken);
            var start = time.GetTimestamp();
            try
            {
                await exchange(either.Token);
                samples.Add(time.GetElapsedTime(start).TotalMilliseconds);
            }
            catch (Exception e) when (e is IOException or SocketException or HttpRequestException or OperationCanceledException)
            {
                samples.Add(double.PositiveInfinity);
            }

            // The pauses vary, so that the samples do not keep step with the congestion control.
            await Task.Delay(pause * (0.5 + Random.Shared.NextDouble()), time, cancellationToken);
        }

        return samples;
    }
}
