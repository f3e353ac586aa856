using System.Text.Json.Nodes;
using Pico.ClusterTests.Fixtures;
using static Pico.ClusterTests.Remote.RemoteScene;

namespace Pico.ClusterTests.Remote;

// The recipes of the page.
public sealed partial class RemoteServiceTests
{
    [Fact]
    public async Task Ingress_ServedByNginxFromTheServicesEndpoints_GivesTheServiceAnyHostName()
    {
        await scene.StartAsync();
        await scene.UntilReachedAsync("acme-web", 80, "http", "probe /");
        var ingress = (await scene.Kubectl.TryApplyAsync(Home, Page.Yaml("ingress.yaml"), "--dry-run=server", "--output=json")).Succeeded().Text;
        var rule = JsonNode.Parse(ingress)!["spec"]!["rules"]![0]!;
        var endpoints = await scene.Kubectl.UntilAsync(
            "the Service has three addresses", Home, $"endpoints/{rule["http"]!["paths"]![0]!["backend"]!["service"]!["name"]}", Patience,
            (JsonNode found) => found["subsets"]?[0]?["addresses"] is JsonArray { Count: 3 });
        var subset = endpoints["subsets"]![0]!;
        var configuration = IngressNginx($"{rule["host"]}", subset["addresses"]!.AsArray().Select(address => $"{address!["ip"]}:{subset["ports"]![0]!["port"]}"));

        await scene.Tenant.ApplyAsync(ClientPod.Manifest("nginx", $"echo '{configuration}' >nginx.conf\nexec nginx -e stderr -c /tmp/nginx.conf"));
        var nginx = $"{(await scene.Kubectl.UntilAsync("nginx runs", scene.Tenant.Name, "pod/nginx", Patience, PicoRelease.IsReady))["status"]!["podIP"]}:8080";
        await scene.Client.UntilAsync("http", "HTTP/1.1 404", nginx);
        var answers = await scene.Client.RunAsync($"curl -sS --connect-to ::{nginx} --data order 'http://portal.example.com/orders/[1-6]'");

        Assert.Equal(Enumerable.Range(1, 6).Select(i => $"portal.example.com /orders/{i}"), answers.Split('\n'));
    }

    [Fact]
    public async Task Kubectl_ThroughATcpEndpoint_VerifiesTheApiServer_ListsAndExecutes()
    {
        const string Account = "/var/run/secrets/kubernetes.io/serviceaccount";
        await scene.StartAsync();
        await MakeEditorAsync($"system:serviceaccount:{scene.Tenant.Name}:default", "pods");
        await scene.UntilReachedAsync("acme-kube", 443, "http", "400 Bad Request");
        await scene.Client.RunAsync(
            $$$"""
            echo 'apiVersion: v1
            kind: Config
            current-context: acme
            contexts: [{name: acme, context: {cluster: acme, user: acme, namespace: {{{scene.Tenant.Name}}}}}]
            clusters: [{name: acme, cluster: {server: "https://behind-nat.invalid", certificate-authority: {{{Account}}}/ca.crt}}]
            users: [{name: acme, user: {tokenFile: {{{Account}}}/token}}]' >acme.kubeconfig
            """);
        var command = Page.Command("kubectl --kubeconfig");

        Assert.Matches("client +1/1 +Running", await scene.Client.RunAsync(command));
        Assert.Equal("inside", await scene.Client.RunAsync(command.Replace("get pods", "exec client -- sh -c 'echo inside'", StringComparison.Ordinal)));
    }

    [Fact]
    public async Task McpServer_ThatAcceptsOnlyLocalhost_ServesSessionsOfAPod()
    {
        await scene.StartAsync();
        await scene.UntilReachedAsync("acme-mcp", 80, "http", "Cannot GET /");

        var sessions = await scene.Client.RunAsync("node /peers/session_clients.js mcp http://acme-mcp.pico 3");

        Assert.Equal(Enumerable.Repeat($"{scene.Customer.McpPort}", 3), sessions.Split('\n'));
    }

    // The defaults of ingress-nginx, with a static upstream in place of its Lua balancer. It does not retry, so that no failure is hidden.
    private static string IngressNginx(string host, IEnumerable<string> backends) =>
        $$"""
        daemon off;
        pid /tmp/nginx.pid;
        events {}
        http {
          access_log off;
          client_body_temp_path /tmp/body; proxy_temp_path /tmp/proxy; fastcgi_temp_path /tmp/fastcgi; uwsgi_temp_path /tmp/uwsgi; scgi_temp_path /tmp/scgi;
          map $http_upgrade $connection_upgrade { default upgrade; "" ""; }
          upstream upstream_balancer { {{string.Concat(backends.Select(backend => $"server {backend}; "))}}keepalive 320; }
          server { listen 8080 default_server; return 404; }
          server {
            listen 8080;
            server_name {{host}};
            location / {
              proxy_http_version 1.1;
              proxy_set_header Host $http_host;
              proxy_set_header Upgrade $http_upgrade;
              proxy_set_header Connection $connection_upgrade;
              proxy_set_header X-Request-ID $request_id;
              proxy_set_header X-Real-IP $remote_addr;
              proxy_set_header X-Forwarded-For $remote_addr;
              proxy_set_header X-Forwarded-Host $http_host;
              proxy_set_header X-Forwarded-Port $server_port;
              proxy_set_header X-Forwarded-Proto $scheme;
              proxy_set_header X-Scheme $scheme;
              proxy_buffering off;
              proxy_redirect off;
              proxy_next_upstream off;
              proxy_pass http://upstream_balancer;
            }
          }
        }
        """;
}
