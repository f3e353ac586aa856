using System.Buffers;
using System.Net.Sockets;
using System.Text;
using Pico.Agent.Dialing;
using Pico.Agent.Endpoints;
using Pico.Agent.Net;
using Pico.Agent.Sockets;
using Pico.Core;
using Pico.Core.Net;

namespace Pico.Agent.Health;

/// <summary>What is wrong with a service.</summary>
/// <param name="Text">The cause in words.</param>
/// <param name="Tls">Why TLS has failed; null if something else has.</param>
internal sealed record HealthFailure(string Text, TlsFault? Tls = null)
{
    /// <summary>What is wrong with the service's certificate, if that was refused.</summary>
    public RefusedCertificateException? Refusal { get; init; }

    /// <summary>True if the service has not answered the connect in time.</summary>
    public bool IsTimeout { get; init; }

    /// <summary>The same failure for programs.</summary>
    public ConnectFailure Classify() => Tls is { } fault ? ConnectFailures.OfTls(fault, Refusal, Text) : new(ConnectFailure.Unreachable, Text);
}

/// <summary>One check of a service: a connect, or a <c>GET</c> if a path is given. Only 2xx is good: a dead service may still redirect.</summary>
/// <remarks>Some services, such as nginx, refuse a client certificate only when they get a request. Only a check with a path notices that.</remarks>
internal static class HealthCheck
{
    private const int MaxHeads = 64 * 1024;

    private static readonly TimeSpan AlertWait = TimeSpan.FromSeconds(1);

    /// <summary>
    /// Gives null if the service is well, else what is wrong. Throws only when <paramref name="cancellationToken"/> fires.
    /// A caller that repeats the check passes its <paramref name="history"/>.
    /// </summary>
    public static Task<HealthFailure?> FindFailureAsync(
        Endpoint endpoint, HealthCheckSettings settings, TimeProvider time, CancellationToken cancellationToken, HandshakeHistory? history = null) =>
        CheckAsync(endpoint, settings, onlyConnects: settings.Path.Length == 0 && endpoint.Spec.Tls is null, history, time, cancellationToken);

    /// <summary>Gives null if the service's port accepts a connection. It leaves out TLS, because the service would notice a handshake.</summary>
    public static Task<HealthFailure?> ProbeAsync(Endpoint endpoint, TimeSpan timeout, TimeProvider time, CancellationToken cancellationToken) =>
        CheckAsync(endpoint, new() { Timeout = timeout }, onlyConnects: true, history: null, time, cancellationToken);

    private static async Task<HealthFailure?> CheckAsync(
        Endpoint endpoint, HealthCheckSettings settings, bool onlyConnects, HandshakeHistory? history, TimeProvider time, CancellationToken cancellationToken)
    {
        using var timeout = new CancellationTokenSource(settings.Timeout, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellationToken);
        var trace = endpoint.Spec.Tls is null ? null : new HandshakeTrace();
        try
        {
            await endpoint.Connector.EnsureResolvedAsync(timeout, settings.Timeout, either.Token);
            if (onlyConnects)
            {
                await endpoint.Connector.ProbeAsync(settings.Timeout, either.Token);
                return null;
            }

            using var service = await endpoint.Connector.ConnectAsync(settings.Timeout, either.Token, trace: trace);
            history?.RecordSuccess();
            using var abort = either.Token.UnsafeRegister(static s => ((ServiceConnection)s!).Abort(), service);
            if (settings.Path.Length > 0)
                return await GetAsync(service, endpoint, settings.Path) is { } failure ? new(failure) : null;
            await WaitForAlertAsync(service, time);
            return null;
        }
        catch (Exception e)
        {
            cancellationToken.ThrowIfCancellationRequested();
            var isResolverSilent = e is SocketException { SocketErrorCode: SocketError.TryAgain };
            var isLate = e is TimeoutException || (timeout.IsCancellationRequested && !isResolverSilent);
            var silence = $"no response within {settings.Timeout.TotalSeconds:0.#} s";
            if (isLate && trace is { IsUnderWay: true })
            {
                var advice = history is null ? trace.Advice : history.RecordFailure(trace);
                return new(silence + trace.ToWhat + (advice is null ? "" : $". {advice}"), TlsFault.Silence);
            }

            if (isLate)
                return new(PortMappingNotice.AddTo(silence, endpoint.Spec.Service)) { IsTimeout = true };
            var cause = PortMappingNotice.AddTo(Cause.Of(e), endpoint.Spec.Service);
            return endpoint.Spec.Tls is { } tls && TlsAdvice.Service.FindClientRefusal(e, tls) is { } refusal
                ? new(refusal, TlsFault.ClientCertificate)
                : new(cause, (e as TlsException)?.Fault) { Refusal = (e as TlsException)?.Refusal };
        }
    }

    /// <summary>With TLS 1.3, a service refuses a client's certificate after the client's handshake has ended. Only that refusal is thrown.</summary>
    private static async Task WaitForAlertAsync(ServiceConnection service, TimeProvider time)
    {
        using var patience = new CancellationTokenSource(AlertWait, time);
        using var abort = patience.Token.UnsafeRegister(static s => ((ServiceConnection)s!).Abort(), service);
        // Most services answer the end with their own at once. One that has refused may have closed already, and its alert can still be read.
        await service.CompleteSendAsync().AsTask().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        try
        {
            await service.ReceiveAsync(new byte[1]);
        }
        catch (Exception e) when (ClientCertificate.FindAlert(e) is null)
        {
            // The handshake has passed, however the connection ends.
        }
    }

    private static async Task<string?> GetAsync(ServiceConnection service, Endpoint endpoint, string path)
    {
        var (spec, target) = (endpoint.Spec, endpoint.Connector.Service);
        var host = target.Host.Contains(':', StringComparison.Ordinal) ? $"[{target.Host}]" : HostName.ToAscii(target.Host);
        // A virtual host must be asked by the name that its requests carry.
        var authority = spec.PolicyForNodes.Host ?? $"{host}:{target.Port}";
        await service.SendAsync(new(Encoding.ASCII.GetBytes(
            $"GET {path} HTTP/1.1\r\nHost: {authority}\r\nUser-Agent: {UserAgent.Value}\r\nAccept: */*\r\nConnection: close\r\n\r\n")));
        var buffer = ArrayPool<byte>.Shared.Rent(MaxHeads);
        try
        {
            for (var length = 0; length < buffer.Length;)
            {
                var received = await service.ReceiveAsync(buffer.AsMemory(length));
                length += received;
                // A minimal health page may close after its status line.
                var head = received == 0 ? [.. buffer.AsSpan(0, length), .. "\n\n"u8] : buffer.AsSpan(0, length);
                var found = AnswerHead.Find(head, out _);
                if (received == 0 && found is not { IsHttp: true })
                    return "the service closed the connection without responding";
                if (found is not { } answer)
                    continue;
                if (!answer.IsHttp)
                    return "the service does not speak HTTP/1.1";
                var advice = answer.Status switch
                {
                    ['3', ..] => ": specify the path that it redirects to",
                    "421" when spec.Tls is not null => $": it selects its site by the TLS server name (SNI), so {TlsAdvice.Service.Name}",
                    _ => "",
                };
                return answer.Status[0] == '2' ? null : $"GET {path} returned {answer.Status}{advice}";
            }

            return $"GET {path} returned over {MaxHeads / 1024} KiB of headers";
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(buffer);
        }
    }
}
