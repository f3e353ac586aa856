using System.Security.Authentication;
using Microsoft.Extensions.Logging.Abstractions;
using Pico.Agent.ClientPorts;
using Pico.Agent.Dialing;
using Pico.Cli.Settings;
using Pico.Server.Proxy;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;

namespace Pico.Cli.Status.Checking;

/// <summary>
/// The last step in checking a TCP endpoint, which opens one connection as <c>pico forward</c> does. The agent accepts only after connecting
/// to its service or the destination. A proxy endpoint that is given no destination accepts at once.
/// </summary>
/// <param name="settings">The check's options.</param>
/// <param name="token">The client's token; empty if there is none.</param>
/// <param name="isProxy">Whether the endpoint's agents take destinations; null if only some do, or that is not known.</param>
/// <param name="time">The clock.</param>
internal sealed class RealConnection(StatusCheckSettings settings, string token, bool? isProxy, TimeProvider time)
{
    private const string Service = ServiceStep.Name;
    private const string GiveToken = "If the endpoint needs a token, specify one with --client-token-file.";

    private readonly string? _destination = settings.Destination.Length > 0 && isProxy != false ? settings.Destination : null;

    /// <summary>Opens the connection. For an HTTP endpoint, it then sends <paramref name="request"/> on it.</summary>
    public async Task<Finding> OpenAsync(RealRequest? request, CancellationToken cancellationToken)
    {
        // Allow extra time, because the node waits for a restarting agent or service before it returns an error.
        var limit = settings.Admin.Timeout + ProxyOptions.DefaultRestartWait;
        using var timeout = new CancellationTokenSource(limit, time);
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, timeout.Token);
        var credentials = new CredentialSource(token, "", time, NullLogger.Instance);
        var connector = new ServerConnector(settings.Admin.ServerTls, new HttpProxySettings(), settings.Admin.Timeout, time);
        var dialer = new TunnelDialer([new Uri(settings.Proxy)], "/pico/v1/forward", connector, credentials, time);
        await using var tunnel = new ForwardTunnel(dialer, time, NullLogger.Instance);
        try
        {
            var start = time.GetTimestamp();
            var open = new StreamOpen { EndpointId = settings.Id.ToLowerInvariant(), Protocol = EndpointProtocol.Tcp, Destination = _destination };
            await using var stream = await tunnel.OpenAsync(open, deadline.Token);
            if (request is not null)
                return await request.SendAsync(stream.AsStream(), cancellationToken);
            stream.CompleteOutput();
            return Describe($"accepted a TCP connection after {ConsoleText.Figure(time.GetElapsedTime(start).TotalMilliseconds)} ms");
        }
        catch (StreamException e)
        {
            return Explain(e);
        }
        catch (TunnelException e) when (e.IsRejection)
        {
            return Finding.Broken("token", e.Message, "Pass a client token with --client-token-file.");
        }
        catch (TunnelException e) when (e.Error == TunnelError.VersionMismatch)
        {
            return Finding.Broken("proxy port", e.Message, "Use the same pico version as the server, or upgrade the server.");
        }
        catch (Exception e) when (e is TunnelException or AuthenticationException)
        {
            return Finding.Broken(
                "proxy port", e.Message, "Check that --proxy is the proxy port (proxy.bind-addr), and that --client-token-file has a token for it.");
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            return Finding.Broken(Service, $"no TCP connection within {limit.TotalSeconds} s", "Check the agent's log. Use --timeout to wait longer.");
        }
        finally
        {
            await tunnel.CloseAsync();
        }
    }

    // For some refusals, the node puts the error code at the start of the message.
    private static bool HasCode(StreamException refusal, string code) => refusal.Message.StartsWith($"{code}:", StringComparison.Ordinal);

    private Finding Describe(string accepted) => (isProxy, _destination) switch
    {
        (false, _) => Finding.Good(Service, accepted),
        (true, { } destination) => Finding.Good(Service, $"{destination} {accepted}"),
        (true, null) => Finding.Doubtful(Service, $"no destination was tried; only the agent {accepted}", "To try one, use --destination HOST:PORT."),
        _ => Finding.Doubtful(
            Service, $"an agent {accepted}, but the server cannot tell whether this is a proxy:// endpoint",
            "If it is a regular endpoint, its service works. Otherwise check with --destination HOST:PORT."),
    };

    private Finding Explain(StreamException refusal) => refusal.Error switch
    {
        StreamError.DestinationForbidden => Finding.Broken(
            Service, $"{_destination} is not allowed, or the agent cannot resolve it", "Check the endpoint's allow list. The agent's log has details."),
        StreamError.DestinationRefused => Finding.Broken(
            Service, $"{_destination} refused the connection", "Check that the service is listening on that port."),
        StreamError.DestinationTimeout or StreamError.DestinationUnreachable => Finding.Broken(
            Service, $"no TCP connection to {_destination}: {refusal.Message}", "Check the routes and firewalls between the agent and that host."),
        StreamError.TooManyStreams => Finding.Broken("limits", $"no TCP connection: {refusal.Message}", "'pico status connections' shows who is connected."),
        StreamError.ServiceUnreachable or StreamError.ServiceTimeout =>
            Finding.Broken(
                Service, $"no TCP connection: {refusal.Message}", "Check that the service is running. The agent's log shows its address and the cause."),
        _ when HasCode(refusal, "address_not_permitted") => ServiceStep.AddressNotPermitted,
        _ when HasCode(refusal, "endpoint_not_permitted") => Finding.Broken(
            "permission", $"no TCP connection: {refusal.Message}", "If the clients use a different token or account, run the check with their credentials."),
        _ => Finding.Broken("proxy port", $"no TCP connection: {refusal.Message}", GiveToken),
    };
}
