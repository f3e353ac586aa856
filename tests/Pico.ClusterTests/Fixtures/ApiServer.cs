using System.Net;
using System.Net.Sockets;
using System.Runtime.CompilerServices;
using System.Text.Json.Nodes;

namespace Pico.ClusterTests.Fixtures;

/// <summary>The Kubernetes API behind one <c>kubectl proxy</c>. A request costs far less than a start of <c>kubectl</c>.</summary>
internal sealed class ApiServer : IAsyncDisposable
{
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);
    private static readonly TimeSpan BeforeAnotherTry = TimeSpan.FromMilliseconds(500);

    // The proxy asks for no credentials, so its socket is in a folder that only this user can open.
    private readonly TempFolder _folder = new();
    private readonly BackgroundProcess _proxy;
    private readonly HttpClient _http;

    /// <summary>Starts the proxy with <paramref name="kubectl"/>, which takes the arguments.</summary>
    public ApiServer(Func<string[], BackgroundProcess> kubectl)
    {
        var path = _folder.File("api");
        _proxy = kubectl(["proxy", "--unix-socket", path]);
        _http = new(new SocketsHttpHandler { UseProxy = false, MaxResponseDrainSize = 0, ConnectCallback = (_, token) => ConnectAsync(path, token) })
        {
            BaseAddress = new("http://localhost"),
            Timeout = Patience,
        };
    }

    /// <summary>The object or list at a path; null if there is none.</summary>
    public async Task<JsonNode?> FindAsync(string path, CancellationToken cancellationToken = default)
    {
        using var response = await SendAsync(HttpMethod.Get, path, null, HttpCompletionOption.ResponseContentRead, cancellationToken);
        return response.StatusCode == HttpStatusCode.NotFound ? null : await ReadAsync(response, cancellationToken);
    }

    /// <summary>Sends a request that must succeed, and returns the answer.</summary>
    public async Task<JsonNode> CallAsync(HttpMethod method, string path, object? body = null)
    {
        using var response = await SendAsync(method, path, body, HttpCompletionOption.ResponseContentRead, CancellationToken.None);
        return await ReadAsync(response, CancellationToken.None);
    }

    /// <summary>The whole list at a path with a query: now, and after each change. It never ends by itself.</summary>
    public async IAsyncEnumerable<IReadOnlyList<JsonNode>> WatchAsync(string path, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        while (true)
        {
            if (await FindAsync(path, cancellationToken) is { } list)
            {
                var objects = list["items"]!.AsArray().ToDictionary(item => NameOf(item!), item => item!, StringComparer.Ordinal);
                yield return [.. objects.Values];
                await foreach (var change in ChangesAsync($"{path}&watch=true&resourceVersion={list["metadata"]!["resourceVersion"]}", cancellationToken))
                {
                    var item = change["object"]!;
                    if ((string?)change["type"] == "DELETED")
                        objects.Remove(NameOf(item));
                    else
                        objects[NameOf(item)] = item;
                    yield return [.. objects.Values];
                }
            }

            // The watch has ended, or the API server does not serve this resource yet.
            await Task.Delay(BeforeAnotherTry, TimeProvider.System, cancellationToken);
        }

        static string NameOf(JsonNode item) => (string)item["metadata"]!["name"]!;
    }

    public async ValueTask DisposeAsync()
    {
        _http.Dispose();
        await _proxy.DisposeAsync();
        _folder.Dispose();
    }

    private static async Task<JsonNode> ReadAsync(HttpResponseMessage response, CancellationToken cancellationToken)
    {
        var text = await response.Content.ReadAsStringAsync(cancellationToken);
        if (!response.IsSuccessStatusCode)
            Assert.Fail($"{response.RequestMessage?.Method} {response.RequestMessage?.RequestUri}: {(int)response.StatusCode} {text}");
        return JsonNode.Parse(text)!;
    }

    private async IAsyncEnumerable<JsonNode> ChangesAsync(string path, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        using var response = await SendAsync(HttpMethod.Get, path, null, HttpCompletionOption.ResponseHeadersRead, cancellationToken);
        if (!response.IsSuccessStatusCode)
            yield break;
        using var lines = new StreamReader(await response.Content.ReadAsStreamAsync(cancellationToken));
        // The API server ends a watch that has fallen behind with a Status in place of an object.
        while (await NextAsync() is { } change && (string?)change["type"] != "ERROR")
            yield return change;

        async Task<JsonNode?> NextAsync()
        {
            try
            {
                return await lines.ReadLineAsync(cancellationToken) is { } line ? JsonNode.Parse(line) : null;
            }
            catch (Exception e) when (e is IOException or System.Text.Json.JsonException)
            {
                return null; // The connection broke, perhaps within a line.
            }
        }
    }

    // The API server has done nothing when it answers 429, as it does while it fills the cache of a new resource. A read is always safe to repeat.
    private async Task<HttpResponseMessage> SendAsync(
        HttpMethod method, string path, object? body, HttpCompletionOption completion, CancellationToken cancellationToken)
    {
        var start = TimeProvider.System.GetTimestamp();
        while (true)
        {
            using var request = new HttpRequestMessage(method, path) { Content = body is null ? null : JsonContent.Create(body) };
            var response = await _http.SendAsync(request, completion, cancellationToken);
            var isFailedRead = method == HttpMethod.Get && response.StatusCode >= HttpStatusCode.InternalServerError;
            var mayRepeat = isFailedRead || response.StatusCode == HttpStatusCode.TooManyRequests;
            if (!mayRepeat || TimeProvider.System.GetElapsedTime(start) > Patience)
                return response;
            response.Dispose();
            await Task.Delay(BeforeAnotherTry, TimeProvider.System, cancellationToken);
        }
    }

    private async ValueTask<Stream> ConnectAsync(string path, CancellationToken cancellationToken)
    {
        await _proxy.WaitUntilAsync("it listens", _ => Task.FromResult(_proxy.Log.Contains("Starting to serve", StringComparison.Ordinal)), Patience);
        var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        try
        {
            await socket.ConnectAsync(new UnixDomainSocketEndPoint(path), cancellationToken);
            return new NetworkStream(socket, ownsSocket: true);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }
}
