using System.Collections.Concurrent;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Microsoft.Extensions.Logging;
using Pico.Agent.Net;
using Pico.Core;
using Pico.Core.Tasks;

namespace Pico.Agent.Local;

/// <summary>
/// What the agent's own port is asked: the path without the query, and whether it is an order of this host's (for a pod: of the pod's own): a <c>POST</c> by a program. A page in a browser can ask
/// too, but browsers say where a POST comes from.
/// </summary>
internal readonly record struct LocalRequest(string Path, bool IsOrder, string Query = "", string Method = "GET");

/// <summary>What the agent's own port answers.</summary>
internal readonly record struct LocalResponse(int Status, string ContentType, string Body);

/// <summary>
/// The agent's own port: HTTP/1.1, one request per connection, small bounds on everything. A few lines on a socket, because
/// every HTTP server of the framework costs an idle agent megabytes.
/// </summary>
internal sealed partial class LocalServer : IDisposable
{
    private const string Answering = "answering a status request";

    private const int UsualRequestHead = 1024;
    private const int MaxRequestHead = 8 * 1024;
    private const int MaxDiscarded = 1024 * 1024;
    private const int UsualConnections = 32;
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(5);

    private readonly ConcurrentDictionary<Socket, byte> _withoutRequest = new();
    private readonly Socket[] _listeners;
    private readonly Func<LocalRequest, CancellationToken, Task<LocalResponse?>> _answer;
    private readonly TimeProvider _time;
    private readonly ILogger _logger;

    /// <summary>
    /// Listens from now on. <paramref name="answer"/> gives null for what there is not, and may take its time.
    /// Throws <see cref="SocketException"/> when the address is taken.
    /// </summary>
    public LocalServer(IPEndPoint address, Func<LocalRequest, CancellationToken, Task<LocalResponse?>> answer, TimeProvider time, ILogger logger)
        : this(ListeningSocket.ListenForStatus(address, logger), answer, time, logger)
    {
    }

    /// <summary>The same with sockets that listen already. It owns them.</summary>
    public LocalServer(Socket[] listeners, Func<LocalRequest, CancellationToken, Task<LocalResponse?>> answer, TimeProvider time, ILogger logger)
    {
        _answer = answer;
        _time = time;
        _logger = logger;
        _listeners = listeners;
    }

    /// <summary>Where it listens.</summary>
    public IPEndPoint Address => (IPEndPoint)_listeners[0].LocalEndPoint!;

    /// <summary>What it listens on in place of sockets. It owns it.</summary>
    public StatusPipe? Pipe { get; init; }

    /// <summary>How many connections it serves at once. Further ones wait.</summary>
    public int MaxConnections { get; init; } = UsualConnections;

    /// <summary>The pages below this path take every method; null if there are no such pages.</summary>
    public string? WritablePath { get; init; }

    /// <summary>The time for a request while all connections are taken. Idle clients must not keep out a liveness probe.</summary>
    private TimeSpan RequestTimeoutWhenFull => TimeSpan.FromMilliseconds(50) * MaxConnections / UsualConnections;

    /// <summary>Answers until <paramref name="stop"/>.</summary>
    public async Task RunAsync(CancellationToken stop)
    {
        using var connections = new SemaphoreSlim(MaxConnections);
        await RepeatAsync(AcceptPipesAsync);
        await Task.WhenAll(_listeners.Select(listener => RepeatAsync(() => AcceptAsync(listener, connections, stop))));

        Task RepeatAsync(Func<Task> accept) => ProcessLoop.RunAsync("accepting status requests", accept, _time, stop);

        Task AcceptPipesAsync() => OperatingSystem.IsWindows() && Pipe is not null
            ? Pipe.AcceptAsync(client => BackgroundTask.Watch(ServeAsync(client, stop), Answering), _time, stop)
            : Task.CompletedTask;
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        foreach (var listener in _listeners)
            listener.Dispose();
        if (OperatingSystem.IsWindows())
            Pipe?.Dispose();
    }

    private async Task AcceptAsync(Socket listener, SemaphoreSlim connections, CancellationToken stop)
    {
        while (true)
        {
            while (!await connections.WaitAsync(RequestTimeoutWhenFull, stop))
            {
                foreach (var (idle, _) in _withoutRequest)
                    idle.Dispose();
            }

            try
            {
                var socket = await ListeningSocket.AcceptAsync(listener, _time, stop);
                BackgroundTask.Watch(ServeAsync(socket, connections, stop), Answering);
            }
            catch (Exception) when (!stop.IsCancellationRequested)
            {
                connections.Release(); // this loop starts again
                throw;
            }
        }
    }

    private async Task ServeAsync(Socket socket, SemaphoreSlim connections, CancellationToken stop)
    {
        using var owned = socket;
        try
        {
            _withoutRequest.TryAdd(socket, 0);
            var head = await InTimeAsync(token => ReadHeadAsync(buffer => socket.ReceiveAsync(buffer, SocketFlags.None, token)), stop);
            _withoutRequest.TryRemove(socket, out _);
            if (head is null)
                return;
            var response = await AnswerAsync(head, IsLocal(socket), stop);
            await InTimeAsync(token => socket.SendAsync(Write(response), SocketFlags.None, token).AsTask(), stop);
            socket.Shutdown(SocketShutdown.Send);
            if (head.Length > 0 && !HasField(head, "Transfer-Encoding") && !HasField(head, "Content-Length"))
                return;
            // The client may still send its request, and a close would reset it. When all connections are taken, it is dropped like an idle one.
            _withoutRequest.TryAdd(socket, 0);
            await InTimeAsync(token => DiscardAsync(socket, token), stop);
        }
        catch (Exception e)
        {
            var cause = Cause.Of(e);
            LogFailed(cause);
        }
        finally
        {
            _withoutRequest.TryRemove(socket, out _);
            // Once the port is closed nobody waits for it.
            if (!stop.IsCancellationRequested)
                connections.Release();
        }
    }

    private async Task ServeAsync(Stream pipe, CancellationToken stop)
    {
        await using var owned = pipe;
        try
        {
            if (await InTimeAsync(token => ReadHeadAsync(buffer => pipe.ReadAsync(buffer, token)), stop) is not { } head)
                return;
            var response = Write(await AnswerAsync(head, isLocal: false, stop));
            await InTimeAsync(
                async token =>
                {
                    await pipe.WriteAsync(response, token);
                    return response.Length;
                },
                stop);
        }
        catch (Exception e)
        {
            var cause = Cause.Of(e);
            LogFailed(cause);
        }
    }

    private async Task<T> InTimeAsync<T>(Func<CancellationToken, Task<T>> exchange, CancellationToken stop)
    {
        // A runtime timer wakes four threads even if it was cancelled, and would do so after each of the kubelet's probes.
        using var timeout = new CancellationTokenSource(RequestTimeout, TimerThread.For(_time));
        using var either = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, stop);
        return await exchange(either.Token);
    }

    /// <summary>Reads until the client closes, and gives the number of bytes.</summary>
    private static async Task<int> DiscardAsync(Socket socket, CancellationToken cancellationToken)
    {
        var (buffer, total) = (new byte[MaxRequestHead], 0);
        while (total < MaxDiscarded && await socket.ReceiveAsync(buffer, SocketFlags.None, cancellationToken) is > 0 and var received)
            total += received;
        return total;
    }

    private static bool IsLocal(Socket socket) =>
        socket.RemoteEndPoint is IPEndPoint remote && (IPAddress.IsLoopback(remote.Address) || remote.Address.Equals((socket.LocalEndPoint as IPEndPoint)?.Address));

    private static async Task<string?> ReadHeadAsync(Func<Memory<byte>, ValueTask<int>> receive)
    {
        var head = new byte[UsualRequestHead];
        for (var length = 0; length < MaxRequestHead;)
        {
            if (length == head.Length)
                Array.Resize(ref head, MaxRequestHead);
            var received = await receive(head.AsMemory(length));
            if (received == 0)
                return null;
            length += received;
            if (head.AsSpan(0, length).IndexOf("\r\n\r\n"u8) >= 0)
                return Encoding.Latin1.GetString(head, 0, length);
        }

        return "";
    }

    /// <summary>RFC 9112 section 3: method, target, version; nothing else of the request matters here.</summary>
    private async Task<LocalResponse> AnswerAsync(string head, bool isLocal, CancellationToken stop)
    {
        var line = head.Split("\r\n", 2)[0].Split(' ');
        if (line.Length != 3 || !line[2].StartsWith("HTTP/1.", StringComparison.Ordinal))
            return Text(400, "bad request");
        // Kubelets before 1.26 put a slash before the path of a hook, which begins with one, and take any answer for the hook's success.
        var path = "/" + line[1].Split('?', 2)[0].TrimStart('/');
        var isWritable = WritablePath is not null && path.StartsWith(WritablePath, StringComparison.Ordinal);
        if (!isWritable && line[0] != "GET" && (line[0], path) != ("POST", "/drain"))
            return Text(405, "only GET is allowed (/drain also accepts POST)");
        var isOrder = isLocal && line[0] == "POST" && !HasField(head, "Origin") && !HasField(head, "Sec-Fetch-Site");
        return await _answer(new LocalRequest(path, isOrder, line[1].Split('?', 2) is [_, var query] ? query : "", line[0]), stop)
            ?? Text(404, "available paths: /health, /ready, /metrics, /status, /check and /drain");
    }

    private static bool HasField(string head, string name) => head.Contains($"\r\n{name}:", StringComparison.OrdinalIgnoreCase);

    internal static LocalResponse Text(int status, string body) => new(status, "text/plain; charset=utf-8", body + "\n");

    /// <summary>The response of <c>/health</c>.</summary>
    internal static LocalResponse Health() => ProcessLoop.FindProblem() is { } problem ? Text(503, problem) : Text(200, "ok");

    private byte[] Write(LocalResponse response)
    {
        var body = Encoding.UTF8.GetBytes(response.Body);
        var head = new StringBuilder()
            .Append(CultureInfo.InvariantCulture, $"HTTP/1.1 {response.Status} {Reason(response.Status)}\r\n")
            .Append(CultureInfo.InvariantCulture, $"Content-Type: {response.ContentType}\r\nContent-Length: {body.Length}\r\n")
            .Append(response.Status == 405 ? $"Allow: GET, POST{(WritablePath is null ? "" : ", DELETE")}\r\n" : "")
            .Append("Cache-Control: no-store\r\nConnection: close\r\n\r\n");
        return [.. Encoding.ASCII.GetBytes(head.ToString()), .. body];
    }

    private static string Reason(int status) => status switch
    {
        200 => "OK",
        400 => "Bad Request",
        403 => "Forbidden",
        404 => "Not Found",
        405 => "Method Not Allowed",
        429 => "Too Many Requests",
        502 => "Bad Gateway",
        _ => "Service Unavailable",
    };

    [LoggerMessage(3501, LogLevel.Debug, "A request to the agent's local HTTP server failed: {Reason}")]
    private partial void LogFailed(string reason);
}
