using System.Net;
using System.Net.Sockets;
using System.Text;
using Pico.Configuration.Commands;
using Pico.Options;

namespace Pico.AgentCommands;

/// <summary><c>drain</c>: asks the agent on this host (in this pod) to drain, and waits.</summary>
public static class DrainVerb
{
    // "HTTP/1.1 200"
    private const int StatusLineStart = 12;

    /// <summary>Makes the verb for <paramref name="program"/>.</summary>
    public static Verb Create(string program) => new Verb<DrainSettings>(
        new VerbText
        {
            Name = "drain",
            Summary = "Drain the agent on this host and wait until it finishes.",
            Details =
                "Tells a running agent, through its own port, to withdraw its endpoints. Returns when requests in flight have finished, as "
                + "a preStop hook requires. The agent exits five seconds later unless it is stopped first.",
            Examples =
            [
                ("In a container whose agent has --bind-addr :8004, or PICO_BIND_ADDR", $"{program} drain"),
                ("An agent on another port, waiting up to a minute", $"{program} drain --bind-addr :9004 --timeout 1m"),
            ],
            Docs = "docs/kubernetes.md, docs/configuration.md",
        },
        () => DrainSettings.Definitions,
        RunAsync);

    private static async Task<int> RunAsync(DrainSettings settings, VerbContext context)
    {
        if (!BindAddress.TryParse(settings.BindAddress, out var bind))
            return context.Fail($"\"{settings.BindAddress}\" is no address: give [host]:port", ExitCode.Usage);
        var address = bind.EndPoint;
        if (address.Address.Equals(IPAddress.IPv6Any) || address.Address.Equals(IPAddress.Any))
            address = new IPEndPoint(IPAddress.Loopback, address.Port);
        using var timeout = new CancellationTokenSource(settings.Timeout, TimeProvider.System);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, context.Stopping);
        try
        {
            using var socket = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
            await socket.ConnectAsync(address, either.Token);
            await socket.SendAsync(Encoding.ASCII.GetBytes($"POST /drain HTTP/1.1\r\nHost: {address}\r\nContent-Length: 0\r\n\r\n"), either.Token);
            var head = await ReadAsync(socket, either.Token);
            return head.EndsWith(" 200", StringComparison.Ordinal) ? ExitCode.Clean : context.Fail($"the agent at {address} answered {head}");
        }
        catch (SocketException e)
        {
            return context.Fail($"the agent at {address} (--bind-addr) is not reached: {Cause.Of(e)}");
        }
        catch (OperationCanceledException) when (timeout.IsCancellationRequested)
        {
            return context.Fail($"the agent at {address} has not drained within {settings.Timeout.TotalSeconds} s");
        }
    }

    private static async Task<string> ReadAsync(Socket socket, CancellationToken cancellationToken)
    {
        var buffer = new byte[StatusLineStart];
        var length = 0;
        while (length < buffer.Length)
        {
            var received = await socket.ReceiveAsync(buffer.AsMemory(length), cancellationToken);
            if (received == 0)
                return "nothing";
            length += received;
        }

        return Encoding.ASCII.GetString(buffer);
    }
}
