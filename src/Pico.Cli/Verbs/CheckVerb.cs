using System.Net.Http.Headers;
using System.Security.Authentication;
using Pico.Agent;
using Pico.Agent.Dialing;
using Pico.Agent.Endpoints;
using Pico.Agent.Net;
using Pico.AgentCommands.Logs;
using Pico.Cli.Demo;
using Pico.Cli.Settings;
using Pico.Configuration.Commands;
using Pico.Core;
using Pico.Core.Net;
using Pico.Model;
using Pico.Server.Proxy;

namespace Pico.Cli.Verbs;

/// <summary>
/// <c>pico check</c>: the whole way, client to server to agent to service and back. (1) A small service and (2) an agent for it are started here; (3) requests are sent through the proxy port
/// until as many in a row as asked for came back with what only that service can know.
/// </summary>
internal static class CheckVerb
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan RequestTimeout = ProxyOptions.DefaultRestartWait + TimeSpan.FromSeconds(2);

    public static Verb Create() => new Verb<CheckSettings>(
        new VerbText
        {
            Name = "check",
            Summary = "Test a Pico installation end to end: register an endpoint and call it.",
            Details =
                "Starts a temporary service and agent, then sends requests through the proxy port until enough succeed in a row. Each "
                + "request uses a new connection, to reach several servers behind a load balancer.",
            Examples =
            [
                ("The server on this host", "pico check"),
                ("A cluster, with a credential", "pico check --server wss://tunnel.example.com --proxy https://pico.example.com --token-file token --endpoint my-check"),
            ],
            Docs = "docs/without-kubernetes.md, docs/configuration.md",
        },
        () => CheckSettings.Definitions,
        RunAsync);

    private static async Task<int> RunAsync(CheckSettings settings, VerbContext context)
    {
        using var loggers = Logging.Start(settings.Log, context);
        await using var service = await DemoService.StartAsync(context.Stopping); // 1.
        await using var agent = new PicoAgent(Serve(settings, service), loggers, TimeProvider.System); // 2.
        using var stopAgent = CancellationTokenSource.CreateLinkedTokenSource(context.Stopping);
        using var timeout = new CancellationTokenSource(settings.Timeout, TimeProvider.System);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, context.Stopping);
        var running = agent.RunAsync(stopAgent.Token);
        var last = new LastAnswer();
        var proxy = Secrets.HideInUrl(settings.Proxy);
        try
        {
            await SendAllAsync(settings, last, either.Token); // 3.
            if (last.RefusesClient)
                return context.Fail($"{proxy} rejected the client. {AdviceOnToken(settings)} Response: {last.Text}");
            await context.Out.WriteLineAsync(
                $"{settings.Requests} requests to the endpoint {settings.Endpoint} succeeded through {proxy}: {settings.Server} and {proxy} work.");
            return ExitCode.Clean;
        }
        catch (OperationCanceledException) when (timeout.IsCancellationRequested)
        {
            return context.Fail(
                $"{proxy} did not complete {settings.Requests} consecutive requests to {settings.Endpoint} within {settings.Timeout.TotalSeconds} s. "
                    + $"Last result: {last.Text}");
        }
        catch (Exception e) when (HttpDoor.IsWrongSetting(e))
        {
            return context.Fail(e.Message, ExitCode.Usage);
        }
        finally
        {
            await stopAgent.CancelAsync();
            await running;
        }
    }

    private static AgentOptions Serve(CheckSettings settings, DemoService service) => new()
    {
        Name = CheckEndpoint.Name,
        Endpoints = [service.As(settings.Endpoint)],
        Servers = [settings.Server],
        ServerTls = settings.Server.Scheme is "wss" or "https" ? settings.ServerTls : TlsSettings.Default,
        TokenFile = settings.TokenFile,
        GracePeriod = TimeSpan.FromSeconds(5),
    };

    private static async Task SendAllAsync(CheckSettings settings, LastAnswer last, CancellationToken stop)
    {
        for (var good = 0; good < settings.Requests;)
        {
            if (await SendAsync(settings, last, stop))
            {
                good++;
                continue;
            }

            if (last.RefusesClient)
                return;

            // Until the agent is registered, and every server knows of it.
            good = 0;
            await Task.Delay(Pause, TimeProvider.System, stop);
        }
    }

    private static async Task<bool> SendAsync(CheckSettings settings, LastAnswer last, CancellationToken stop)
    {
        var path = $"/check/{Guid.NewGuid():N}";
        var address = new Uri(settings.Proxy.TrimEnd('/') + path);
        using var client = HttpDoor.OpenWithOwnHost(address, settings.ProxyTls, new SocketsHttpHandler());
        client.Timeout = RequestTimeout;
        using var request = new HttpRequestMessage(HttpMethod.Get, address);
        request.Headers.Add("x-pico-endpoint", settings.Endpoint);
        if (await new TokenSource(settings.ClientTokenFile).ReadAsync(stop) is { Length: > 0 } token)
            request.Headers.Authorization = new AuthenticationHeaderValue("Bearer", token);
        try
        {
            using var response = await client.SendAsync(request, stop);
            var body = await response.Content.ReadTextAsync(stop);
            if (response.IsSuccessStatusCode && body.Contains(path, StringComparison.Ordinal))
                return true;
            last.Text = $"{(int)response.StatusCode} {body.Trim()}";
            last.RefusesClient = response.Headers.TryGetValues("x-pico-error", out var codes)
                && codes.First() is "unauthorized" or "token_expired" or "endpoint_not_permitted";
        }
        catch (HttpRequestException e) when (e.InnerException is AuthenticationException tls)
        {
            last.Text = (TlsAdvice.HttpPort with { Name = "add --proxy-server-name NAME" }).Explain(tls, settings.ProxyTls).Message;
        }
        catch (HttpRequestException e)
        {
            last.Text = (e.InnerException ?? e).Message;
        }
        catch (TaskCanceledException e) when (e.InnerException is TimeoutException)
        {
            last.Text = $"no response within {RequestTimeout.TotalSeconds} s";
        }

        return false;
    }

    private static string AdviceOnToken(CheckSettings settings) =>
        $"Specify --client-token-file with a valid token that permits the endpoint {settings.Endpoint}. "
        + "For helm test, put that token into a Secret under the key pico-token, and name the Secret in the chart value tests.clientTokenSecret.";

    private sealed class LastAnswer
    {
        public string Text { get; set; } = "no response yet";

        /// <summary>True if the client's token was refused. Waiting for the agent does not mend that.</summary>
        public bool RefusesClient { get; set; }
    }
}
