using System.Buffers;
using System.Net.Sockets;
using System.Text;
using Pico.Agent.Endpoints;
using Pico.Agent.Forwarding;
using Pico.Options;
using Pico.Options.Net;

namespace Pico.Agent.Health;

/// <summary>One check of a service: a connect, or a <c>GET</c> if a path is given. Only 2xx is good: a dead service may still redirect.</summary>
internal static class HealthCheck
{
    // "HTTP/1.1 200"
    private const int StatusLineStart = 12;
    private const int MaxInterimHeads = 16 * 1024;

    /// <summary>Gives null if the service is well, else what is wrong. Throws only when <paramref name="cancellationToken"/> fires.</summary>
    public static async Task<string?> RunAsync(Endpoint endpoint, HealthCheckSettings settings, TimeProvider time, CancellationToken cancellationToken)
    {
        using var timeout = new CancellationTokenSource(settings.Timeout, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellationToken);
        try
        {
            if (settings.Path.Length == 0)
            {
                await endpoint.Connector.ProbeAsync(settings.Timeout, either.Token);
                return null;
            }

            using var service = await endpoint.Connector.ConnectAsync(settings.Timeout, either.Token);
            using var abort = either.Token.UnsafeRegister(static s => ((ServiceConnection)s!).Abort(), service);
            return await GetAsync(service, endpoint.Spec, settings.Path);
        }
        catch (Exception e)
        {
            cancellationToken.ThrowIfCancellationRequested();
            var isResolverSilent = e is SocketException { SocketErrorCode: SocketError.TryAgain };
            var isLate = e is TimeoutException || (timeout.IsCancellationRequested && !isResolverSilent);
            return isLate ? $"no answer within {settings.Timeout.TotalSeconds:0.#} s" : Cause.Of(e);
        }
    }

    private static async Task<string?> GetAsync(ServiceConnection service, EndpointSpec spec, string path)
    {
        var host = spec.Host.Contains(':', StringComparison.Ordinal) ? $"[{spec.Host}]" : HostName.ToAscii(spec.Host);
        // A virtual host must be asked by the name that its requests carry.
        var authority = spec.PolicyForNodes.Host ?? $"{host}:{spec.Port}";
        await service.SendAsync(new(Encoding.ASCII.GetBytes(
            $"GET {path} HTTP/1.1\r\nHost: {authority}\r\nUser-Agent: {UserAgent.Value}\r\nAccept: */*\r\nConnection: close\r\n\r\n")));
        var buffer = ArrayPool<byte>.Shared.Rent(MaxInterimHeads);
        try
        {
            for (var length = 0; length < buffer.Length;)
            {
                var received = await service.ReceiveAsync(buffer.AsMemory(length));
                if (received == 0)
                    return "the service closed the connection without an answer";
                length += received;
                if (FinalStatusLine(buffer.AsSpan(0, length)) is not { } start)
                    continue;
                if (!start.StartsWith("HTTP/1.", StringComparison.Ordinal))
                    return "the service does not speak HTTP/1.1";
                var advice = start[9] == '3' ? ": give the path that it redirects to" : "";
                return start[9] == '2' ? null : $"GET {path} was answered with {start[9..]}{advice}";
            }

            return $"GET {path} got only interim answers (1xx)";
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(buffer);
        }
    }

    /// <summary>The start of the first status line that is not interim, as 103 Early Hints is; null if it has not come yet.</summary>
    private static string? FinalStatusLine(ReadOnlySpan<byte> answer)
    {
        while (answer.Length >= StatusLineStart)
        {
            if (!answer.StartsWith("HTTP/1.1 1"u8))
                return Encoding.ASCII.GetString(answer[..StatusLineStart]);
            var end = answer.IndexOf("\r\n\r\n"u8);
            answer = end < 0 ? [] : answer[(end + 4)..];
        }

        return null;
    }
}
