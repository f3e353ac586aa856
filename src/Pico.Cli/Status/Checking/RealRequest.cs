using System.Net.Http.Headers;
using System.Text.Json;
using System.Text.Json.Nodes;
using Pico.Agent.Endpoints;
using Pico.Cli.Settings;
using Pico.Server.Proxy;

namespace Pico.Cli.Status.Checking;

/// <summary>
/// The last step. (1) A request for an invalid endpoint confirms that this is a Pico proxy port. (2) The response to a real request shows where on
/// the path it failed.
/// </summary>
internal sealed class RealRequest(StatusCheckSettings settings, string token, ServiceResponse judge, TimeProvider time)
{
    private const int MaxProblem = 64 * 1024;
    private const string Service = ServiceStep.Name;
    private const string NoEndpoint = "-";

    private static readonly string[] CodesOfADoor = ["invalid_endpoint", "unauthorized", "token_expired", "endpoint_not_permitted", "overloaded", "rate_limited"];

    /// <summary>Sends the request to the proxy port.</summary>
    public async Task<Finding> SendAsync(CancellationToken cancellationToken)
    {
        var address = new Uri(settings.Proxy.TrimEnd('/') + settings.Path);
        using var client = HttpDoor.Open(address, ChooseTls(address), new SocketsHttpHandler { AllowAutoRedirect = false });
        if (token.Length > 0)
            client.DefaultRequestHeaders.Authorization = new AuthenticationHeaderValue("Bearer", token);
        return await ExchangeAsync(client, address, confirmsPort: true, cancellationToken);
    }

    /// <summary>Sends the request on a connection of <c>forward</c>, which has shown the token already.</summary>
    public async Task<Finding> SendAsync(Stream connection, CancellationToken cancellationToken)
    {
        var unused = new Queue<Stream>([connection]);
        using var client = new HttpClient(new SocketsHttpHandler
        {
            AllowAutoRedirect = false,
            UseProxy = false,
            ConnectCallback = (_, _) => ValueTask.FromResult(unused.TryDequeue(out var stream) ? stream : throw new IOException("the connection was closed")),
        });
        client.Timeout = Timeout.InfiniteTimeSpan;
        return await ExchangeAsync(client, new Uri($"http://localhost{settings.Path}"), confirmsPort: false, cancellationToken);
    }

    private async Task<Finding> ExchangeAsync(HttpClient client, Uri address, bool confirmsPort, CancellationToken cancellationToken)
    {
        // The node waits for a restart before it returns an error.
        var patience = settings.Admin.Timeout + ProxyOptions.DefaultRestartWait;
        using var timeout = new CancellationTokenSource(patience, time);
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, timeout.Token);
        try
        {
            client.MaxResponseContentBufferSize = MaxProblem;
            if (confirmsPort)
            {
                using var door = await GetAsync(client, address, NoEndpoint, deadline.Token); // 1.
                if (address.Scheme == "http" && door.Headers.Location is { IsAbsoluteUri: true, Scheme: "https" })
                    return Finding.Broken("proxy port", $"port {address.Port} requires TLS", "Use https:// in --proxy.");
                if (!CodesOfADoor.Contains(CodeOf(door)))
                    return Explain(
                        "not_found",
                        $"port {address.Port} returned {(int)door.StatusCode}, but a Pico proxy port would have returned the error invalid_endpoint", "");
            }

            var start = time.GetTimestamp();
            using var response = await GetAsync(client, address, settings.Id, deadline.Token); // 2.
            var took = ConsoleText.Figure(time.GetElapsedTime(start).TotalMilliseconds);
            if (CodeOf(response) is { Length: > 0 } code)
                return Explain(
                    code, $"GET {settings.Path} returned {(int)response.StatusCode} {code}", Detail(await response.Content.ReadAsStringAsync(deadline.Token)));
            return judge.Evaluate(address, response, $"GET {settings.Path} returned {(int)response.StatusCode} after {took} ms");
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            return Finding.Broken(
                Service, $"GET {settings.Path} got no response within {patience.TotalSeconds} s",
                "The service accepted the request but did not respond: check its log. Use --timeout to wait longer, or --path to try another path.");
        }
        catch (HttpRequestException e)
        {
            return Finding.Broken(
                "proxy port", $"GET {settings.Path} was interrupted: {(e.InnerException ?? e).Message}",
                "Check that --proxy is the proxy port (proxy.bind-addr), with the right scheme (http:// or https://).");
        }
    }

    // One option names the certificate of both ports. If both have TLS under different hosts, it means the admin port's.
    private TlsSettings ChooseTls(Uri proxy) => new Uri(settings.Admin.Server) is { Scheme: "https" } admin && admin.Host != proxy.Host
        ? settings.Admin.ServerTls with { ServerName = "" }
        : settings.Admin.ServerTls;

    private static async Task<HttpResponseMessage> GetAsync(HttpClient client, Uri address, string endpoint, CancellationToken cancellationToken)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, address) { Headers = { { "x-pico-endpoint", endpoint } } };
        return await client.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, cancellationToken);
    }

    private static string CodeOf(HttpResponseMessage response) => response.Headers.TryGetValues("x-pico-error", out var codes) ? codes.First() : "";

    private static string Detail(string body)
    {
        try
        {
            return JsonNode.Parse(body) is JsonObject problem ? (string?)problem["detail"] ?? "" : "";
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            return "";
        }
    }

    private static Finding Explain(string code, string what, string detail)
    {
        var said = detail.Length > 0 ? detail : "See docs/runbook.md for this error code.";
        return code switch
        {
            "unauthorized" => Finding.Broken("token", what, $"Pass a client token with --client-token-file. {said}"),
            "token_expired" => Finding.Broken("token", what, "The client's token has expired: get a new one."),
            "address_not_permitted" => ServiceStep.AddressNotPermitted,
            "endpoint_not_permitted" => Finding.Broken("permission", what, said),
            "upstream_protocol_error" => Finding.Broken("protocol", what, $"{said} For a database, begin the address with tcp://."),
            "protocol_mismatch" => Finding.Broken("protocol", what, said),
            "no_available_upstreams" => Finding.Broken("tunnel", what, said),
            "upstream_unreachable" or "upstream_timeout" or "loop_detected" => Finding.Broken(Service, what, said),
            "overloaded" or "rate_limited" => Finding.Broken("limits", what, said),
            "not_found" or "invalid_query" =>
                Finding.Broken("proxy port", what, "--proxy points to the wrong server port: use the port set in proxy.bind-addr. With TLS, use https://."),
            _ => Finding.Broken("proxy port", what, said),
        };
    }
}
