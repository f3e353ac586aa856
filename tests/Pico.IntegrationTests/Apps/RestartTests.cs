using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Pico.IntegrationTests.Fixtures;
using Pico.IntegrationTests.Page;

namespace Pico.IntegrationTests.Apps;

/// <summary>The only agent, service or server ends and then starts, while a browser has a WebSocket and an <c>EventSource</c> open.</summary>
[Collection(nameof(Alone))]
public sealed class RestartTests(Browser browser) : IDisposable
{
    private const int Sigterm = 15;
    private const int PerSecond = 50;

    // The page has no code that reconnects.
    private const string Html = """
        <!doctype html><body><script>
          var socket = new WebSocket('/socket'), events = new EventSource('/events'), streams = 0;
          events.onmessage = () => streams++;
        </script>
        """;

    // Far longer than the tests wait: a process that ends was not held by its streams.
    private static readonly string[] Grace = ["--grace-period", "1h"];

    // On a busy machine the start of a process alone can outlast the default of 5 s.
    private static readonly string[] Wait = ["--proxy.restart-wait", "30s", "--proxy.base-domain", Browser.Domain];

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false }) { DefaultRequestHeaders = { { "x-pico-endpoint", "web" } } };
    private readonly int _port = Ports.Free();

    [Fact(Timeout = 240_000)]
    public async Task LoneAgent_EndedAndStartedWithStreamsOpen_FailsNoRequest()
    {
        await using var service = await StartServiceAsync();
        await using var sshd = await SshService.StartAsync();
        var endpoints = $"web/{_port},ssh/tcp://127.0.0.1:{sshd.Port}";
        await using var pico = await Deployment.StartAsync(endpoints, server: Wait, agent: Grace);
        await using var forward = await ForwardProcess.StartAsync(pico.Proxy, "ssh");
        await using var ssh = await sshd.LogInAsync(forward);
        await using var tab = await OpenAsync(PageAt(pico));
        await using var load = await StartLoadAsync(pico, HttpMethod.Get, HttpMethod.Post);

        await EndAsync(pico.Agent.Process);
        await using var next = await AgentProcess.StartAsync(pico.Server.Upstream, endpoints);

        await AssertReconnectsAsync(tab);
        await AssertNoneFailsAsync(load);
        await ssh.WaitForExitAsync(Patience); // it is cut, and does not hang
        await using var again = await sshd.LogInAsync(forward);
    }

    [Fact(Timeout = 240_000)]
    public async Task Service_AwayForThreeSeconds_FailsNoRequest()
    {
        var service = await StartServiceAsync();
        await using var sshd = await SshService.StartAsync();
        await using var pico = await Deployment.StartAsync($"web/{_port},ssh/tcp://127.0.0.1:{sshd.Port}", server: Wait);
        await using var forward = await ForwardProcess.StartAsync(pico.Proxy, "ssh");
        await using var ssh = await sshd.LogInAsync(forward);
        await using var tab = await OpenAsync(PageAt(pico));
        await using var gets = await StartLoadAsync(pico, HttpMethod.Get);

        var away = Task.Delay(TimeSpan.FromSeconds(3), TimeProvider.System);
        await service.DisposeAsync();
        // Only from here on: a POST that the service resets as it stops may not be sent again.
        await using var posts = await StartLoadAsync(pico, HttpMethod.Post);
        await away;
        await using var next = await StartServiceAsync();

        await AssertReconnectsAsync(tab);
        await Task.WhenAll(AssertNoneFailsAsync(gets), AssertNoneFailsAsync(posts));
        Assert.False(ssh.HasExited, ssh.Log);
    }

    [Fact(Timeout = 240_000)]
    public async Task LoneServer_EndedAndStartedWithStreamsOpen_GetsItsEventSourceBack()
    {
        await using var service = await StartServiceAsync();
        await using var pico = new HttpsServer { Options = Grace };
        await pico.InitializeAsync();
        await using var agent = await pico.ExposeAsync("web", _port);
        await using var tab = await OpenAsync(pico.Url("web"));

        await using (var ended = pico.Server.Process)
            await EndAsync(ended);
        await pico.Server.RestartAsync();

        await AssertReconnectsAsync(tab);
    }

    [Fact(Timeout = 240_000)]
    public async Task Service_AwayForLongerThanRequestsWait_GetsItsEventSourceBack()
    {
        var service = await StartServiceAsync();
        await using var pico = new HttpsServer { Options = ["--proxy.restart-wait", "200ms"] };
        await pico.InitializeAsync();
        await using var agent = await pico.ExposeAsync("web", _port);
        await using var tab = await OpenAsync(pico.Url("web"));
        await tab.Page.EvaluateAsync("() => { window.errors = 0; events.onerror = () => errors++; }");

        await service.DisposeAsync();
        await tab.UntilAsync("errors >= 3");
        await using var next = await StartServiceAsync();

        await AssertReconnectsAsync(tab);
    }

    public void Dispose() => _http.Dispose();

    private static Uri PageAt(Deployment pico) => new($"http://web.{Browser.Domain}:{pico.Proxy.Port}/");

    private static async Task EndAsync(BackgroundProcess process)
    {
        process.Signal(Sigterm);
        Assert.Equal(0, await process.WaitForExitAsync(Patience));
    }

    private static async Task AssertReconnectsAsync(Tab tab)
    {
        await tab.UntilAsync("streams > 1 && events.readyState === EventSource.OPEN");
        await tab.UntilAsync("socket.readyState === WebSocket.CLOSED");
    }

    private static async Task AssertNoneFailsAsync(SteadyLoad load)
    {
        await load.RunOnAsync(PerSecond, Patience);
        await load.StopAsync();
        Assert.True(load.Failures.IsEmpty, $"{load.Failures.Count} of {load.Count} requests failed. {load.Failures.FirstOrDefault()}");
        TestContext.Current.TestOutputHelper?.WriteLine($"0 of {load.Count} requests failed.");
    }

    private async Task<Tab> OpenAsync(Uri url)
    {
        var tab = await Tab.OpenAsync(browser, url);
        await tab.UntilAsync("streams > 0 && socket.readyState === WebSocket.OPEN");
        return tab;
    }

    private async Task<SteadyLoad> StartLoadAsync(Deployment pico, params HttpMethod[] methods)
    {
        var load = SteadyLoad.Start(PerSecond, async number =>
        {
            var method = methods[number % methods.Length];
            var body = method == HttpMethod.Post ? $"{number}" : null;
            using var request = new HttpRequestMessage(method, new Uri(pico.Proxy, "/echo")) { Content = body is null ? null : new StringContent(body) };
            using var response = await _http.SendAsync(request);
            var answer = await response.Content.ReadAsStringAsync();
            Assert.True(response.IsSuccessStatusCode && answer == (body ?? ""), $"{method} {number}: {response.StatusCode} {answer}");
        });
        await load.RunOnAsync(PerSecond, Patience);
        return load;
    }

    private Task<WebService> StartServiceAsync() => WebService.StartAsync(
        app =>
        {
            app.UseWebSockets();
            app.MapGet("/", () => Results.Content(Html, "text/html"));
            app.Map("/echo", context => context.Request.Body.CopyToAsync(context.Response.Body));
            app.Map("/socket", async context =>
            {
                using var socket = await context.WebSockets.AcceptWebSocketAsync();
                await StayAsync(context);
            });
            app.Map("/events", async context =>
            {
                // A browser that comes back soon meets the gap.
                context.Response.ContentType = "text/event-stream";
                await context.Response.WriteAsync("retry: 200\ndata: hello\n\n");
                await StayAsync(context);
            });

            Task StayAsync(HttpContext context) => Task.WhenAny(
                Task.Delay(Timeout.InfiniteTimeSpan, TimeProvider.System, context.RequestAborted),
                Task.Delay(Timeout.InfiniteTimeSpan, TimeProvider.System, app.Lifetime.ApplicationStopping));
        },
        port: _port);
}
