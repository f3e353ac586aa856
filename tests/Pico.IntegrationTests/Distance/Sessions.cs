using System.Net.WebSockets;
using System.Text;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Distance;

/// <summary>
/// What lasts through a test: an idle psql transaction, an SSH session, a WebSocket that talks, a download and an upload.
/// They are spread over the nodes. At the end each must show that it is still the same, and that it has lost no byte.
/// </summary>
internal sealed class Sessions(LongLine scene) : IAsyncDisposable
{
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);

    private readonly CancellationTokenSource _abort = new();
    private readonly TaskCompletionSource _end = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Dictionary<string, Task<string>> _running = [];
    private int _open;

    /// <summary>Ends when the WebSocket and the download have ended. Their clients notice a broken stream at once.</summary>
    public Task BusyOnesEndedAsync() => EndedAsync([_running["WebSocket"], _running["download"]]);

    /// <summary>Opens all, and waits until each has carried something.</summary>
    public async Task OpenAsync()
    {
        _running.Add("psql", HoldTransactionAsync(scene.Nodes[0]));
        _running.Add("ssh", StayLoggedInAsync(scene.Nodes[1]));
        _running.Add("WebSocket", TalkAsync(scene.Nodes[2]));
        _running.Add("download", DownloadAsync(scene.Nodes[0]));
        _running.Add("upload", UploadAsync(scene.Nodes[1]));
        await Eventually.TrueAsync("all sessions are open", Patience, () =>
            Volatile.Read(ref _open) == _running.Count || _running.Values.Any(session => session.IsCompleted));
        await Task.WhenAll(_running.Values.Where(session => session.IsCompleted));
    }

    /// <summary>Ends all in order, and tells what each has carried. Fails with all that did not last.</summary>
    public async Task<string> CloseAsync()
    {
        _end.SetResult();
        scene.Web.Download.End();
        _abort.CancelAfter(Patience);
        await EndedAsync(_running.Values);
        var broken = _running.Where(session => !session.Value.IsCompletedSuccessfully).ToArray();
        Assert.True(broken.Length == 0, string.Join('\n', broken.Select(s => $"{s.Key}: {s.Value.Exception?.GetBaseException().Message ?? "no end"}")));
        return string.Join("; ", _running.Select(session => $"{session.Key}: {session.Value.Result}"));
    }

    public async ValueTask DisposeAsync()
    {
        await _abort.CancelAsync();
        _end.TrySetResult();
        await EndedAsync(_running.Values);
        _abort.Dispose();
    }

    private static async Task EndedAsync(IEnumerable<Task> sessions) => await Task.WhenAll(sessions).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    private void Opened() => Interlocked.Increment(ref _open);

    private async Task<string> HoldTransactionAsync(ServerProcess node)
    {
        string? first = null, last = null;
        var psql = new Command(Tool.Psql, "-XAtq", "-v", "ON_ERROR_STOP=1", "-h", node.Proxy.Host, "-p", $"{scene.DatabasePort}", "-U", "postgres")
        {
            Timeout = TimeSpan.FromMinutes(15),
            Input = async input =>
            {
                await input.WriteAsync("BEGIN; SELECT txid_current();\n"u8.ToArray());
                await _end.Task;
                await input.WriteAsync("SELECT txid_current(); COMMIT;\n"u8.ToArray());
            },
            Output = async output =>
            {
                using var lines = new StreamReader(output);
                first = await lines.ReadLineAsync(_abort.Token);
                Opened();
                last = await lines.ReadLineAsync(_abort.Token);
            },
        };
        (await psql.RunAsync()).Succeeded();
        Assert.NotNull(first);
        Assert.Equal(first, last);
        return $"transaction {first} committed";
    }

    private async Task<string> StayLoggedInAsync(ServerProcess node)
    {
        await using var forward = await ForwardProcess.StartAsync(node.Proxy, "ssh");
        await using var ssh = await scene.Ssh.LogInAsync(forward);
        Opened();
        await _end.Task;
        _abort.Token.ThrowIfCancellationRequested();
        var before = ssh.Log.AsSpan().Count("session is open");
        await ssh.WaitUntilAsync("the session says more", _ => Task.FromResult(ssh.Log.AsSpan().Count("session is open") > before), Patience);
        return $"{before} lines";
    }

    private async Task<string> TalkAsync(ServerProcess node)
    {
        using var socket = new ClientWebSocket { Options = { Proxy = null } };
        socket.Options.SetRequestHeader("x-pico-endpoint", "socket");
        await socket.ConnectAsync(new($"ws://{node.Proxy.Authority}/socket"), _abort.Token);
        Opened();
        var count = 0;
        for (var answer = new byte[16]; !_end.Task.IsCompleted; count++)
        {
            await socket.SendAsync(Encoding.ASCII.GetBytes($"{count}"), WebSocketMessageType.Text, endOfMessage: true, _abort.Token);
            Assert.Equal($"{count}", Encoding.ASCII.GetString(answer, 0, (await socket.ReceiveAsync(answer, _abort.Token)).Count));
            await Task.Delay(TimeSpan.FromMilliseconds(200), TimeProvider.System, _abort.Token);
        }

        await socket.CloseAsync(WebSocketCloseStatus.NormalClosure, "", _abort.Token);
        return $"{count} messages";
    }

    private async Task<string> DownloadAsync(ServerProcess node)
    {
        using var http = Requests.NewClient();
        await using var body = await http.GetStreamAsync(new Uri(node.Proxy, "/download"), _abort.Token);
        Opened();
        var received = await Pattern.ReadAsync(body).WaitAsync(_abort.Token);
        Assert.Equal(scene.Web.Download.Length, received);
        return $"{received:N0} bytes";
    }

    private async Task<string> UploadAsync(ServerProcess node)
    {
        using var http = Requests.NewClient();
        using var body = new PacedBody();
        var upload = http.PostAsync(new Uri(node.Proxy, "/upload"), body, _abort.Token);
        await Task.WhenAny(upload, scene.Web.UploadHasBegun);
        Opened();
        await Task.WhenAny(upload, _end.Task);
        body.End();
        using var response = await upload;
        Assert.Equal($"{body.Length}", await response.Content.ReadAsStringAsync(_abort.Token));
        return $"{body.Length:N0} bytes";
    }
}
