using System.Text.Json;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http;
using Pico.Core.Customers;

namespace Pico.Benchmarks.Drill;

/// <summary>Gives the servers the sites: customers in a file, and PicoWorkloadClusters through a stand-in for Kubernetes' API. Any thread.</summary>
internal sealed class SiteRecords(DrillContext context)
{
    private const string ClientAudience = "pico-clients";

    private readonly ClusterSigner _ownKey = new();
    private readonly Lock _lock = new();
    private readonly Dictionary<string, string> _customers = [];
    private readonly Dictionary<string, string> _clusters = [];
    private readonly List<string> _events = [];
    private TaskCompletionSource _changed = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>The token of a ServiceAccount in the servers' cluster. All databases admit only <c>shop/web</c>.</summary>
    public string MintClientToken(string account) => _ownKey.Sign(context.Time.GetUtcNow(), claims =>
    {
        claims["aud"] = new JsonArray(ClientAudience);
        claims["sub"] = $"system:serviceaccount:shop:{account}";
        claims["kubernetes.io"]!["serviceaccount"]!["name"] = account;
    });

    /// <summary>Starts the API, and returns the options with which a server finds the records.</summary>
    public async Task<string[]> StartAsync()
    {
        var kubeConfig = context.Write("kubeconfig", $$$"""
            {"apiVersion": "v1", "kind": "Config", "current-context": "drill",
             "clusters": [{"name": "drill", "cluster": {"server": "http://{{{await context.ServeAsync(AnswerAsync)}}}"}}],
             "users": [{"name": "drill", "user": {"token": "none"}}],
             "contexts": [{"name": "drill", "context": {"cluster": "drill", "user": "drill", "namespace": "pico"}}]}
            """);
        return ["--kube-config", kubeConfig, "--proxy.client-audience", ClientAudience, "--upstream.auth.customers-file", WriteCustomers()];
    }

    /// <summary>Creates or changes the site's resource.</summary>
    public void Apply(DrillSite site, bool isSuspended = false)
    {
        lock (_lock)
        {
            if (site.ClusterKey is { } key)
                ApplyCluster(site.Name, key, isSuspended);
            else
                ApplyCustomer(site, isSuspended);
        }
    }

    private void ApplyCustomer(DrillSite site, bool isSuspended)
    {
        _customers[site.Name] = $$"""
            ---
            apiVersion: pico.dev/v1alpha1
            kind: PicoCustomer
            metadata: {name: {{site.Name}} }
            spec:
              suspended: {{(isSuspended ? "true" : "false")}}
              clients: [shop/web]
              credentials: [{sha256: '{{CustomerSecret.Hash(site.Token)}}'}]
              endpoints: [{name: web, public: true}, {name: db, protocol: TCP}]

            """;
        WriteCustomers();
    }

    private string WriteCustomers() => context.Write("customers.yaml", string.Concat(_customers.Values));

    private void ApplyCluster(string name, ClusterSigner key, bool isSuspended)
    {
        var version = _events.Count + 1;
        var resource = $$"""
            {"metadata": {"name": "{{name}}", "namespace": "pico", "uid": "{{name}}", "generation": {{version}}, "resourceVersion": "{{version}}"},
             "spec": {"jwks": {{JsonSerializer.Serialize(key.Jwks)}}, "suspended": {{(isSuspended ? "true" : "false")}}, "endpoints": [
              {"name": "web", "namespace": "shop", "public": true}, {"name": "db", "namespace": "shop", "clients": ["shop/web"]}]} }
            """.ReplaceLineEndings("");
        _events.Add($$"""{"type": "{{(_clusters.ContainsKey(name) ? "MODIFIED" : "ADDED")}}", "object": {{resource}} }""");
        _clusters[name] = resource;
        _changed.SetResult();
        _changed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }

    private Task AnswerAsync(HttpContext http)
    {
        var isOfClusters = $"{http.Request.Path}".EndsWith("/picoworkloadclusters", StringComparison.Ordinal);
        if (http.Request.Path == "/openid/v1/jwks")
            return http.Response.WriteAsync(_ownKey.Jwks, http.RequestAborted);
        if (http.Request.Query.ContainsKey("watch"))
            return WatchAsync(http, isOfClusters);
        lock (_lock)
        {
            var items = isOfClusters ? string.Join(',', _clusters.Values) : "";
            return http.Response.WriteAsync($$"""{"metadata": {"resourceVersion": "{{_events.Count}}"}, "items": [{{items}}]}""", http.RequestAborted);
        }
    }

    // Like the API server, it ends a watch at the time that the client has asked for.
    private async Task WatchAsync(HttpContext http, bool isOfClusters)
    {
        _ = int.TryParse(http.Request.Query["resourceVersion"], out var seen);
        _ = int.TryParse(http.Request.Query["timeoutSeconds"], out var seconds);
        var end = Task.Delay(TimeSpan.FromSeconds(seconds), context.Time, http.RequestAborted);
        while (!end.IsCompleted)
        {
            Task changed;
            List<string> news;
            lock (_lock)
            {
                changed = _changed.Task;
                news = isOfClusters ? _events[seen..] : [];
            }

            seen += news.Count;
            await http.Response.WriteAsync(string.Concat(news.Select(line => $"{line}\n")), http.RequestAborted);
            await http.Response.Body.FlushAsync(http.RequestAborted);
            await Task.WhenAny(changed, end);
        }
    }
}
