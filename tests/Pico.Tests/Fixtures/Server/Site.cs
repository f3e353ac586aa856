using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Pico.Agent;
using Pico.Agent.Endpoints;
using Pico.Server.Admin.Status;
using Pico.Server.Hosting;
using Pico.Tests.Fixtures.Agent;

namespace Pico.Tests.Fixtures.Server;

/// <summary>Real nodes, agents and services in this process. Clients ask the last node, and agents connect to the first unless told otherwise.</summary>
internal sealed class Site(TestCluster cluster, int nodes, string way) : IAsyncDisposable
{
    public const string Lean = "HTTP/1.1 to HTTP/1.1";

    public static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    private readonly DisposableStack _parts = new();
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false, UseCookies = false, AllowAutoRedirect = false }) { Timeout = PacedClock.RealPatience };

    /// <summary>The three forwarders.</summary>
    public static TheoryData<string> Ways => [Lean, "HTTP/2 to HTTP/1.1", "HTTP/2 to HTTP/2"];

    public TestCluster Cluster => cluster;

    public RecordingLogger AgentLog { get; } = new();

    private bool IsServiceHttp2 => way.EndsWith('2');

    public static async Task<Site> StartAsync(string way = Lean, int nodes = 1, Action<ServerOptions>? configure = null)
    {
        var started = await TestCluster.StartAsync(nodes, options =>
        {
            options.OwnHosts = ["pico.example.com"];
            configure?.Invoke(options);
        });
        return new(started, nodes, way);
    }

    /// <summary>Starts a service that answers with its name. It returns each header of the request as <c>got-NAME</c>, and each <c>say-NAME</c> as <c>NAME</c>.</summary>
    public async Task<int> AddServiceAsync(string name = "service", RequestDelegate? before = null)
    {
        var service = await Proxy.TestService.StartAsync(IsServiceHttp2 ? HttpProtocols.Http2 : HttpProtocols.Http1, async context =>
        {
            foreach (var (header, value) in context.Request.Headers.Where(h => !h.Key.StartsWith(':')))
                context.Response.Headers[header.StartsWith("say-", StringComparison.Ordinal) ? header[4..] : $"got-{header}"] = value;
            await (before?.Invoke(context) ?? Task.CompletedTask);
            await context.Response.WriteAsync(name);
        });
        _parts.Add(service);
        return service.Port;
    }

    /// <summary>Starts a relay to the first node, for an agent whose line a test disturbs.</summary>
    public TcpRelay AddLine()
    {
        var line = new TcpRelay(cluster[0].Server.UpstreamAddress);
        _parts.Add(line);
        return line;
    }

    /// <summary>Starts an agent for <paramref name="endpoint"/>, such as <c>web?session=cookie</c>, and waits until all nodes know so many <paramref name="upstreams"/>.</summary>
    public async Task<RunningAgent> AddAgentAsync(
        string endpoint, int port, int upstreams = 1, int node = 0, string? scheme = null, TimeProvider? time = null, TcpRelay? line = null)
    {
        var id = endpoint.Split('?')[0];
        List<string> errors = [];
        var options = new AgentOptions
        {
            Endpoints = EndpointSpecParser.Parse([$"{id}/{scheme ?? (IsServiceHttp2 ? "h2c" : "http")}://127.0.0.1:{port}{endpoint[id.Length..]}"], errors),
            Servers = [line?.Url ?? new($"ws://{cluster[node].Server.UpstreamAddress}")],
            Connections = 1,
            GracePeriod = 2 * Patience,
        };
        Assert.Empty(errors);
        var agent = new RunningAgent(options, AgentLog, time);
        _parts.Add(agent);
        await cluster.KnowAsync(id, upstreams);
        return agent;
    }

    /// <summary>Sends a request such as <c>GET web/path</c>, with the host <c>web.example.com</c>, and reads the answer.</summary>
    public Task<Answer> AskAsync(string line, params string[] headers) => AskAsync(nodes - 1, line, headers);

    public async Task<Answer> AskAsync(int node, string line, params string[] headers)
    {
        using var response = await OpenAsync(node, line, headers);
        var fields = response.Headers.NonValidated.Concat(response.Content.Headers.NonValidated)
            .ToDictionary(h => h.Key, h => h.Value.ToString(), StringComparer.OrdinalIgnoreCase);
        return new((int)response.StatusCode, await response.Content.ReadAsStringAsync(), fields);
    }

    /// <summary>The same, but reads only the head.</summary>
    public Task<HttpResponseMessage> OpenAsync(int node, string line, params string[] headers)
    {
        var parts = line.Split([' ', '/'], 3);
        var request = new HttpRequestMessage(new(parts[0]), $"http://{cluster[node].Server.ProxyAddress}/{parts.ElementAtOrDefault(2)}")
        {
            Headers = { Host = $"{parts[1]}.example.com" },
            Version = way == Lean ? new(1, 1) : new(2, 0),
            VersionPolicy = HttpVersionPolicy.RequestVersionExact,
        };
        foreach (var header in headers.Select(h => h.Split(": ", 2)))
        {
            if (header[0] == "body")
                request.Content = new StringContent(header[1]);
            else
                Assert.True(request.Headers.TryAddWithoutValidation(header[0], header[1]));
        }

        return _http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
    }

    public async Task<IReadOnlyList<EndpointSetting>> SettingsAsync(string endpoint)
    {
        using var response = await cluster[nodes - 1].AdminAsync($"/status/endpoints/{endpoint}");
        return (await response.Content.ReadFromJsonAsync(StatusJson.Default.EndpointStatus))!.Settings!;
    }

    public async ValueTask DisposeAsync()
    {
        _http.Dispose();
        await cluster.DisposeAsync();
        await _parts.DisposeAsync();
    }

    internal sealed record Answer(int Status, string Body, Dictionary<string, string> Fields)
    {
        public string? this[string name] => Fields.GetValueOrDefault(name);

        public string Outcome => $"{Status} {this["x-pico-error"]}".Trim();
    }
}
