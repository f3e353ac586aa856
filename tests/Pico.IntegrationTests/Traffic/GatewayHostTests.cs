using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Traffic;

/// <summary>Gateways as people configure them, before a server without tokens. Endpoints are named like the first label of each of their hosts.</summary>
public sealed class GatewayHostTests
{
    private static readonly string[] Endpoints = ["shop", "api", "orders", "www", "app", "gateway"];

    [Theory(Timeout = 180_000)]
    [InlineData("nginx")]
    [InlineData("HAProxy")]
    [InlineData("Caddy")]
    public async Task Gateway_WithoutAnOptionOfTheServer_ReachesTheEndpointThatItMeans(string program)
    {
        using var folder = new TempFolder();
        await using var started = new DisposableStack();
        var pico = await DeployAsync(started);
        var port = program switch
        {
            "nginx" => await StartNginxAsync(started, pico.Proxy.Authority),
            "HAProxy" => await StartHAProxyAsync(started, pico.Proxy.Authority),
            _ => await StartCaddyAsync(started, pico.Proxy.Authority, folder),
        };

        Assert.Equal("shop", (await AskAsync(port, "gateway.example.test", "/", "-H", "x-pico-endpoint: shop")).Succeeded().Text);
        Assert.Equal("shop", (await AskAsync(port, "www.shop.test", "/")).Succeeded().Text);
        Assert.Equal("shop", (await AskAsync(port, "www.shop.test", "/", "-H", "x-pico-endpoint: api")).Succeeded().Text);
        Assert.Equal("api", (await AskAsync(port, "app.example.test", "/api/orders")).Succeeded().Text);
        Assert.Equal("app", (await AskAsync(port, "app.example.test", "/")).Succeeded().Text);
        Assert.Equal("orders", (await AskAsync(port, "orders.localhost", "/")).Succeeded().Text);
        Assert.DoesNotContain("access_refused", await Readiness.GetAsync(new(pico.Server.Admin, "/status?scope=cluster")), StringComparison.Ordinal);
        (await AskAsync(port, "orders.localhost", "/", "-H", "x-pico-endpoint: shop")).IsPicoError(403, "endpoint_not_permitted");
        (await AskAsync(port, "gateway.example.test", "/")).IsPicoError(400, "missing_endpoint");
    }

    [Fact(Timeout = 180_000)]
    public async Task TwoBaseDomains_AndAnOwnHostUnderOne_WorkTogether()
    {
        await using var started = new DisposableStack();
        var pico = await DeployAsync(started, "--proxy.base-domain", "example.test,eu.example.test", "--own-hosts", "gateway.example.test");
        var port = pico.Proxy.Port;

        Assert.Equal("orders", (await AskAsync(port, "orders.example.test", "/")).Succeeded().Text);
        Assert.Equal("orders", (await AskAsync(port, "orders.eu.example.test", "/")).Succeeded().Text);
        Assert.Equal("shop", (await AskAsync(port, "gateway.example.test", "/", "-H", "x-pico-endpoint: shop")).Succeeded().Text);
        (await AskAsync(port, "gateway.eu.example.test", "/", "-H", "x-pico-endpoint: shop")).IsPicoError(403, "endpoint_not_permitted");
        (await AskAsync(port, "orders.localhost", "/")).IsPicoError(400, "missing_endpoint");
    }

    private static Task<CurlResponse> AskAsync(int port, string host, string path, params string[] options) =>
        Curl.RunAsync([.. options, "--resolve", $"{host}:{port}:127.0.0.1", $"http://{host}:{port}{path}"]);

    // Each endpoint answers with its ID.
    private static async Task<Deployment> DeployAsync(DisposableStack started, params string[] options)
    {
        var service = started.Add(await NginxService.StartAsync("return 200 $host;"));
        return started.Add(await Deployment.StartAsync(string.Join(',', Endpoints.Select(id => $"{id}/{service.Port}?host={id}")), options));
    }

    private static async Task<int> StartNginxAsync(DisposableStack started, string pico)
    {
        var nginx = started.Add(await NginxService.StartAsync(
            $$"""
            location / {
              proxy_pass http://{{pico}}; proxy_http_version 1.1;
              proxy_set_header Host $host; proxy_set_header X-Forwarded-For $proxy_add_x_forwarded_for; proxy_set_header X-Pico-Endpoint $endpoint;
            }
            """,
            http: """
                map $host$uri $endpoint {
                  default $http_x_pico_endpoint; ~^www.shop.test/ shop; ~^app.example.test/api/ api; ~^app.example.test/ app;
                }
                """));
        return nginx.Port;
    }

    private static async Task<int> StartHAProxyAsync(DisposableStack started, string pico)
    {
        var port = Ports.Free();
        started.Add(await HAProxy.StartAsync(HAProxy.Listen(
            "gateway", $"127.0.0.1:{port}", [pico], "mode http", "option forwardfor",
            "http-request set-header x-pico-endpoint shop if { hdr_beg(host) www.shop.test }",
            "http-request set-header x-pico-endpoint app if { hdr_beg(host) app.example.test }",
            "http-request set-header x-pico-endpoint api if { hdr_beg(host) app.example.test } { path_beg /api/ }")));
        return port;
    }

    private static async Task<int> StartCaddyAsync(DisposableStack started, string pico, TempFolder folder)
    {
        var port = Ports.Free();
        var file = folder.Write("Caddyfile", $$"""
            {
              admin off
              auto_https off
              default_bind 127.0.0.1
            }
            http://gateway.example.test:{{port}}, http://*.localhost:{{port}} {
              reverse_proxy {{pico}}
            }
            http://www.shop.test:{{port}} {
              reverse_proxy {{pico}} {
                header_up X-Pico-Endpoint shop
              }
            }
            http://app.example.test:{{port}} {
              reverse_proxy /api/* {{pico}} {
                header_up X-Pico-Endpoint api
              }
              reverse_proxy {{pico}} {
                header_up X-Pico-Endpoint app
              }
            }
            """);
        var homes = new Dictionary<string, string> { ["XDG_CONFIG_HOME"] = folder.Path, ["XDG_DATA_HOME"] = folder.Path };
        var caddy = started.Add(BackgroundProcess.Start(Tool.Caddy.Require(), ["run", "--config", file], homes));
        await caddy.WaitUntilAsync("Caddy listens", () => TcpProbe.Listens(port));
        return port;
    }
}
