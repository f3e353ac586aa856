using System.Net.Sockets;
using System.Text;

namespace Pico.TestSupport.Programs;

/// <summary>A running HAProxy. By default it balances TCP connections round-robin, and closes no idle one for an hour.</summary>
public sealed class HAProxy : IAsyncDisposable
{
    private readonly TempFolder _folder = new();

    private HAProxy(string sections, IEnumerable<string> launcher, Action<string>? onLine)
    {
        var configuration = _folder.Write("haproxy.cfg", $"""
            global
              nbthread 1
              fd-hard-limit 20000
              log stdout format raw local0
              stats socket {ControlSocket} level admin
            defaults
              mode tcp
              balance roundrobin
              timeout connect 10s
              timeout client 1h
              timeout server 1h
            {sections}

            """);
        Process = BackgroundProcess.StartDaemon("HAProxy", [.. launcher, Tool.HAProxy.Require(), "-db", "-f", configuration], onLine: onLine);
    }

    /// <summary>The process itself.</summary>
    public BackgroundProcess Process { get; }

    private string ControlSocket => _folder.File("control.sock");

    /// <summary>Starts HAProxy, and waits until all of its ports listen.</summary>
    /// <param name="sections">Its configuration. A <c>defaults</c> section in it replaces the defaults.</param>
    /// <param name="launcher">The command that runs it, such as <c>taskset</c> with its options.</param>
    /// <param name="onLine">Receives each line of its log.</param>
    public static async Task<HAProxy> StartAsync(string sections, IEnumerable<string>? launcher = null, Action<string>? onLine = null)
    {
        var haproxy = new HAProxy(sections, launcher ?? [], onLine);
        await haproxy.Process.WaitUntilAsync("HAProxy listens", haproxy.AnswersAsync, BackgroundProcess.StartPatience);
        return haproxy;
    }

    /// <summary>A <c>listen</c> section with further <paramref name="lines"/>. Its servers are named <c>server0</c>, <c>server1</c> and so on.</summary>
    public static string Listen(string name, string bind, IEnumerable<string> servers, params IEnumerable<string> lines) =>
        string.Join("\n  ", [$"listen {name}", $"bind {bind}", .. lines, .. servers.Select((address, i) => $"server server{i} {address}")]) + "\n";

    /// <summary>Sends a command of the runtime API, and returns the answer.</summary>
    public async Task<string> AskAsync(string command, CancellationToken cancellationToken = default)
    {
        Process.ThrowIfExited();
        using var deadline = Deadline.After(TimeSpan.FromSeconds(30), cancellationToken: cancellationToken);
        using var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        await socket.ConnectAsync(new UnixDomainSocketEndPoint(ControlSocket), deadline.Token);
        await socket.SendAsync(Encoding.ASCII.GetBytes($"{command}\n"), deadline.Token);
        using var answer = new StreamReader(new NetworkStream(socket));
        return (await answer.ReadToEndAsync(deadline.Token)).Trim();
    }

    /// <summary>Sends a command. Throws unless the answer contains <paramref name="expected"/>, or is empty if that is.</summary>
    public async Task SendAsync(string command, string expected, CancellationToken cancellationToken)
    {
        var answer = await AskAsync(command, cancellationToken);
        var isExpected = expected.Length == 0 ? answer.Length == 0 : answer.Contains(expected, StringComparison.Ordinal);
        if (!isExpected)
            throw new ProgramException($"HAProxy refused a command: {answer}");
    }

    /// <summary>Ends it as a crash does. Idempotent.</summary>
    public async ValueTask DisposeAsync()
    {
        if (!Directory.Exists(_folder.Path))
            return;
        await Process.KillAsync();
        await Process.DisposeAsync();
        _folder.Dispose();
    }

    private async Task<bool> AnswersAsync(CancellationToken cancellationToken)
    {
        try
        {
            return await AskAsync("show info", cancellationToken) != "";
        }
        catch (SocketException)
        {
            return false;
        }
    }
}
