using System.Net;
using System.Net.Sockets;
using System.Security.Authentication;
using Pico.Agent.Net;
using Pico.Cli.Settings;
using Pico.Core.Net;

namespace Pico.Cli.Status.Checking;

/// <summary>The first steps of a request: (1) the name of the proxy port's host, (2) a connection, (3) TLS.</summary>
internal sealed class ProxyDoor(StatusCheckSettings settings, TimeProvider time)
{
    private readonly Uri _proxy = new(settings.Proxy);

    public async IAsyncEnumerable<Finding> LookAsync([System.Runtime.CompilerServices.EnumeratorCancellation] CancellationToken cancellationToken)
    {
        // Behind an HTTP proxy, this machine may be unable to resolve the name or to connect.
        if (new ProxyChoice().For(_proxy) is { } proxy)
        {
            yield return Finding.Doubtful("address", $"not tried: {_proxy.Host} is reached through the HTTP proxy {proxy}", "The last step uses that proxy.");
            yield break;
        }

        var (name, addresses) = await ResolveAsync(cancellationToken); // 1.
        yield return name;
        if (addresses.Length == 0)
            yield break;

        var (connection, socket) = await ConnectAsync(addresses, cancellationToken); // 2.
        using var connected = socket;
        yield return connection;
        if (socket is not null && _proxy.Scheme == Uri.UriSchemeHttps)
            yield return await AuthenticateAsync(socket, cancellationToken); // 3.
    }

    private async Task<(Finding Finding, IPAddress[] Addresses)> ResolveAsync(CancellationToken cancellationToken)
    {
        const string step = "address";
        try
        {
            var addresses = await TcpConnector.ResolveAsync(_proxy.IdnHost, cancellationToken).AsTask().WaitAsync(settings.Admin.Timeout, time, cancellationToken);
            return (Finding.Good(step, $"{_proxy.Host} resolves to {string.Join(", ", addresses.Select(a => a.ToString()))}"), addresses);
        }
        catch (SocketException e)
        {
            return (Finding.Broken(
                step, $"the name {_proxy.Host} cannot be resolved: {e.Message}",
                "Check the --proxy address and the DNS record of the server or its load balancer."), []);
        }
        catch (TimeoutException)
        {
            return (Finding.Broken(
                step, $"the DNS lookup for {_proxy.Host} timed out after {settings.Admin.Timeout.TotalSeconds} s",
                "Check that this machine's DNS server can be reached."), []);
        }
    }

    private async Task<(Finding Finding, Socket? Socket)> ConnectAsync(IPAddress[] addresses, CancellationToken cancellationToken)
    {
        const string step = "connection";
        using var timeout = new CancellationTokenSource(settings.Admin.Timeout, time);
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, timeout.Token);
        try
        {
            var start = time.GetTimestamp();
            var socket = await TcpConnector.ConnectAsync(addresses, _proxy.Port, Timeout.InfiniteTimeSpan, time, deadline.Token);
            return (Finding.Good(
                step, $"{socket.RemoteEndPoint} accepted the connection after {ConsoleText.Figure(time.GetElapsedTime(start).TotalMilliseconds)} ms"), socket);
        }
        catch (SocketException e) when (e.SocketErrorCode == SocketError.ConnectionRefused)
        {
            return (Finding.Broken(
                step, $"nothing is listening at {_proxy.Host} on port {_proxy.Port}: {e.Message}",
                "Start the server, or point --proxy at the server's proxy port (proxy.bind-addr), "
                    + "either directly or through a Service or load balancer."), null);
        }
        catch (SocketException e)
        {
            return (Finding.Broken(
                step, $"{_proxy.Host} port {_proxy.Port} cannot be reached: {e.Message}",
                "Check the network path: routes, firewalls and network policies."), null);
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            return (Finding.Broken(
                step, $"{_proxy.Host} port {_proxy.Port} did not accept the connection within {settings.Admin.Timeout.TotalSeconds} s",
                "Check the network path: a firewall may be silently dropping packets."), null);
        }
    }

    private async Task<Finding> AuthenticateAsync(Socket socket, CancellationToken cancellationToken)
    {
        const string step = "TLS";
        using var timeout = new CancellationTokenSource(settings.Admin.Timeout, time);
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, timeout.Token);
        try
        {
            await using var tls = await TlsClient.AuthenticateAsync(new NetworkStream(socket), _proxy.IdnHost, settings.Admin.ServerTls, deadline.Token);
            return Finding.Good(step, $"{tls.SslProtocol}, certificate for {CertificateName.Of(tls.RemoteCertificate!)}");
        }
        catch (Exception e) when (e is AuthenticationException or IOException)
        {
            return Finding.Broken(
                step, (e.InnerException ?? e).Message,
                "If the port does not speak TLS (proxy.tls.*), use http:// in --proxy. "
                    + "If the certificate is not trusted, pass its CA with --server-tls.ca-file; if it is for a different name, set --server-tls.server-name.");
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            return Finding.Broken(
                step, $"no TLS handshake within {settings.Admin.Timeout.TotalSeconds} s",
                "If the port does not speak TLS (proxy.tls.*), use http:// in --proxy.");
        }
    }
}
