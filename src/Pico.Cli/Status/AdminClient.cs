using System.Net.Http.Headers;
using System.Net.ServerSentEvents;
using System.Runtime.CompilerServices;
using System.Security.Authentication;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization.Metadata;
using Pico.Agent.Dialing;
using Pico.Agent.Net;
using Pico.Cli.Settings;
using Pico.Configuration.Commands;
using Pico.Core;
using Pico.Core.Net;
using Pico.Tunnel;

namespace Pico.Cli.Status;

/// <summary>Asks a server's Admin API. What goes wrong is an <see cref="AdminException"/>.</summary>
internal sealed class AdminClient : IDisposable
{
    // A page is text about a thousand things; what is greater is none.
    private const int MaxAnswerSize = 64 * 1024 * 1024;
    private const string EventStream = "text/event-stream";

    private readonly AdminSettings _settings;
    private readonly HttpClient _http;

    public AdminClient(AdminSettings settings)
    {
        _settings = settings;
        Address = new Uri(settings.Server.TrimEnd('/') + "/");
        try
        {
            _http = HttpDoor.Open(Address, settings.ServerTls, new SocketsHttpHandler { ConnectTimeout = settings.Timeout });
            _http.MaxResponseContentBufferSize = MaxAnswerSize;
        }
        catch (Exception e) when (HttpDoor.IsWrongSetting(e))
        {
            throw new AdminException(e.Message, inner: e) { Exit = ExitCode.Usage };
        }
    }

    /// <summary>The admin port.</summary>
    public Uri Address { get; }

    public void Dispose() => _http.Dispose();

    /// <summary>Gives what a path answers. <paramref name="path"/> has its query; the node is added.</summary>
    public Task<JsonNode> GetAsync(string path, CancellationToken cancellationToken) => SetAsync(path, query: "", cancellationToken);

    /// <summary>Asks for details that the caller can do without. Returns null if the request fails, or its answer cannot be read.</summary>
    public async Task<T?> TryGetAsync<T>(string path, JsonTypeInfo<T> type, CancellationToken cancellationToken)
        where T : class
    {
        try
        {
            return (await GetAsync(path, cancellationToken)).Deserialize(type);
        }
        catch (Exception e) when (e is AdminException or JsonException)
        {
            return null;
        }
    }

    /// <summary>Sets something, or nothing if <paramref name="query"/> is empty, and gives what holds then.</summary>
    public async Task<JsonNode> SetAsync(string path, string query, CancellationToken cancellationToken)
    {
        using var deadline = new Deadline(_settings.Timeout, cancellationToken);
        try
        {
            using var response = await SendAsync(query.Length > 0 ? HttpMethod.Put : HttpMethod.Get, path + query, accept: null, deadline.Token);
            return Parse(await response.Content.ReadTextAsync(deadline.Token), path);
        }
        catch (Exception e) when (Explain(e, path, deadline) is { } problem)
        {
            throw problem;
        }
    }

    /// <summary>Gives what a path answers, and again whenever that changes, until the server ends the stream.</summary>
    public async IAsyncEnumerable<JsonNode> FollowAsync(string path, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        using var deadline = new Deadline(_settings.Timeout, cancellationToken);
        using var response = await BeginAsync(path, deadline);
        await using var body = await response.Content.ReadAsStreamAsync(cancellationToken);
        await using var events = SseParser.Create(body).EnumerateAsync(cancellationToken).GetAsyncEnumerator(cancellationToken);
        while (await NextAsync(events, path, deadline))
        {
            var (said, text) = (events.Current.EventType, events.Current.Data);
            if (said == "status")
                yield return Parse(text, path);
            else if (said == "problem")
                throw Refused(Problem(text), path);
        }
    }

    private async Task<HttpResponseMessage> BeginAsync(string path, Deadline deadline)
    {
        try
        {
            var response = await SendAsync(HttpMethod.Get, path, EventStream, deadline.Token);
            deadline.Pause();
            if (response.Content.Headers.ContentType?.MediaType == EventStream)
                return response;
            response.Dispose();
            throw new AdminException($"{Show(path)} cannot be watched: the response is not an event stream. Is it the admin port of a Pico server?");
        }
        catch (Exception e) when (Explain(e, path, deadline) is { } problem)
        {
            throw problem;
        }
    }

    private async Task<bool> NextAsync(IAsyncEnumerator<SseItem<string>> events, string path, Deadline deadline)
    {
        try
        {
            return await events.MoveNextAsync();
        }
        catch (Exception e) when (Explain(e, path, deadline) is { } problem)
        {
            throw problem;
        }
    }

    private async Task<HttpResponseMessage> SendAsync(HttpMethod method, string path, string? accept, CancellationToken cancellationToken)
    {
        using var request = new HttpRequestMessage(method, At(path));
        if (accept is not null)
            request.Headers.Accept.ParseAdd(accept);
        if (await new TokenSource(_settings.TokenFile).ReadAsync(cancellationToken) is { Length: > 0 } token)
            request.Headers.Authorization = new AuthenticationHeaderValue("Bearer", token);
        var response = await _http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, cancellationToken);
        if (response.IsSuccessStatusCode)
            return response;
        using (response)
        {
            var text = await response.Content.ReadTextAsync(cancellationToken);
            var code = response.Headers.TryGetValues("x-pico-error", out var codes) ? codes.First() : "";
            throw Refused(Problem(text) with { Status = (int)response.StatusCode, Code = code }, path);
        }
    }

    private Uri At(string path)
    {
        var node = _settings.Node.Length > 0 ? (path.Contains('?', StringComparison.Ordinal) ? "&" : "?") + "node=" + Uri.EscapeDataString(_settings.Node) : "";
        return new Uri(Address, path.TrimStart('/') + node);
    }

    private string Show(string path) => Secrets.HideUserInfo(At(path).ToString());

    private JsonNode Parse(string text, string path)
    {
        try
        {
            return JsonNode.Parse(text) ?? throw new JsonException();
        }
        catch (JsonException e)
        {
            throw new AdminException($"{Show(path)} did not return a status: is it the admin port of a Pico server?", inner: e);
        }
    }

    private static ServerProblem Problem(string text)
    {
        try
        {
            return JsonNode.Parse(text) is JsonObject problem
                ? new((int?)problem["status"] ?? 0, (string?)problem["code"] ?? "", (string?)problem["detail"] ?? "")
                : default;
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException or FormatException)
        {
            return default;
        }
    }

    private AdminException Refused(ServerProblem problem, string path)
    {
        var said = ConsoleText.Printable(problem.Detail ?? "");
        var advice = WrongPort.Explain(path, problem.Code, problem.Detail ?? "") ?? problem switch
        {
            { Status: 401, Code: "token_expired" } => "the token has expired; pass a new one with --token-file",
            { Status: 401 } => "a valid token is required; use --token-file, with a token that 'pico token mint' signs with this port's key"
                + $"{(said.Length > 0 ? $" ({said})" : "")}",
            { Code: "client_certificate_required" } => "a client certificate is required; use --server-tls.certificate-file and --server-tls.key-file",
            { Code: "unknown_node" } => $"{said} 'pico status nodes' lists the servers.",
            { Code: "unknown_endpoint" } => $"{said} 'pico status endpoints' lists all endpoints, and 'pico status check' diagnoses problems.",
            { Code: "no_cluster" } or { Code.Length: > 0, Status: not 404 } => said,
            { Status: 404, Code.Length: > 0 } =>
                "the server does not support this path because it is older than this CLI. "
                    + "Use the same pico version as the server, for example by running pico in the server's container.",
            _ => "is it the admin port of a Pico server?",
        };
        return new AdminException($"{Show(path)} returned {problem.Status}: {advice}", problem.Code ?? "", mayPass: problem.Status >= 500);
    }

    private AdminException? Explain(Exception exception, string path, Deadline deadline) => exception switch
    {
        OperationCanceledException when deadline.HasPassed =>
            new(
                $"{Show(path)} did not respond within {_settings.Timeout.TotalSeconds} s. Is the server overloaded, or blocked by a firewall? "
                    + "Use --timeout to wait longer.", mayPass: true, inner: exception),
        HttpRequestException { HttpRequestError: HttpRequestError.NameResolutionError } =>
            new($"{Show(path)} cannot be reached: the name {Address.Host} cannot be resolved. Check the --server address.", mayPass: true, inner: exception),
        HttpRequestException { HttpRequestError: HttpRequestError.ConnectionError } => new(
            $"{Show(path)} cannot be reached: {(exception.InnerException ?? exception).Message}. "
            + "Is the server running, and is this its admin port (admin.bind-addr)? In Kubernetes: kubectl -n pico port-forward service/pico-admin 8003",
            mayPass: true, inner: exception),
        HttpRequestException { InnerException: AuthenticationException tls } =>
            new($"{Show(path)} cannot be reached: {TlsAdvice.HttpPort.Explain(tls, _settings.ServerTls).Message}", inner: exception),
        TunnelException => new(exception.Message, inner: exception) { Exit = ExitCode.Usage },
        HttpRequestException or IOException =>
            new($"{Show(path)} cannot be reached: {(exception.InnerException ?? exception).Message}", mayPass: true, inner: exception),
        AuthenticationException => new(exception.Message, inner: exception),
        _ => null,
    };

    private readonly record struct ServerProblem(int Status, string Code, string Detail);

    /// <summary>Ends a question after its time, or when the verb is to stop, and knows which.</summary>
    private sealed class Deadline : IDisposable
    {
        private readonly CancellationTokenSource _timeout;
        private readonly CancellationTokenSource _either;

        public Deadline(TimeSpan timeout, CancellationToken stop)
        {
            _timeout = new CancellationTokenSource(timeout, TimeProvider.System);
            _either = CancellationTokenSource.CreateLinkedTokenSource(_timeout.Token, stop);
        }

        public CancellationToken Token => _either.Token;

        public bool HasPassed => _timeout.IsCancellationRequested;

        public void Pause() => _timeout.CancelAfter(Timeout.InfiniteTimeSpan);

        public void Dispose()
        {
            _either.Dispose();
            _timeout.Dispose();
        }
    }
}
