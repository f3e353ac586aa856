using System.Text.Json.Nodes;

namespace Pico.ClusterTests.Charts;

/// <summary>The chart's values and their schema: what may be set, and what is said of the rest.</summary>
public sealed class SchemaTests
{
    private static readonly JsonObject Schema = JsonNode.Parse(File.ReadAllText(Path.Combine(Helm.Chart, "values.schema.json")))!.AsObject();

    [Fact]
    public async Task Values_AndTheirSchema_KnowTheSameNames()
    {
        var values = await ReadValuesAsync();
        Assert.Equal(Named(Schema, "").Where(n => n != "global").Order(), Names(values, Schema, "").Order());
    }

    [Fact]
    public void Schema_RefusesNamesThatItDoesNotKnow_AtEveryLevel() => Assert.All(Objects(Schema, "values"), o =>
        Assert.True(o.Schema.ContainsKey("additionalProperties"), $"{o.Path} takes any name"));

    [Theory]
    [InlineData("sever: {replicas: 2}", "sever")]
    [InlineData("server: {replica: 2}", "replica")]
    [InlineData("server: {services: {proxy: {typ: NodePort}}}", "typ")]
    [InlineData("server: {services: {proxy: {type: nodeport}}}", "server.services.proxy.type")]
    [InlineData("server: {replicas: three}", "server.replicas")]
    [InlineData("server: {gracePeriod: 1 minute}", "server.gracePeriod")]
    [InlineData("injector: {agent: {serverCa: my-ca}}", "injector.agent.serverCa")]
    [InlineData("injector: {certificate: {source: cert_manager}}", "injector.certificate.source")]
    [InlineData("injector: {sidecarMode: container}", "injector.sidecarMode")]
    [InlineData("injector: {failurePolicy: fail}", "injector.failurePolicy")]
    [InlineData("server: {tls: {upstreamIssuerRef: {name: mine, knid: Issuer}}}", "knid")]
    [InlineData("images: {server: {digest: sha256:12}}", "images.server.digest")]
    [InlineData("controller: {watchNamespaces: shop}", "controller.watchNamespaces")]
    public async Task Typo_IsRefused_AndNamed(string values, string name)
    {
        var render = await Helm.TryAsync(values);

        Assert.NotEqual(0, render.ExitCode);
        // Helm writes the place with points, and from 3.18 on with slashes.
        Assert.Contains(name, render.Error.Replace('/', '.'), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("injector: {certificate: {source: given}}", "injector.certificate.caBundle")]
    [InlineData("auth: {agents: {keysSecret: keys}}", "secretEntries")]
    [InlineData("ingress: {upstream: {enabled: true}}", "ingress.upstream.hosts")]
    [InlineData("gateway: {upstream: {enabled: true}}", "gateway.upstream.parentRefs")]
    [InlineData("injector: {agent: {serverCa: configmap/ca}}", "server.tls.upstreamSecret")]
    [InlineData("server: {gracePeriod: 1m15.5s}", "server.gracePeriod (1m15.5s) is longer than server.terminationGracePeriodSeconds (75)")]
    [InlineData("server: {drainDelay: 2m}", "server.drainDelay (2m) is longer than server.gracePeriod (60s)")]
    [InlineData("server: {ports: {admin: 8000}}", "server.ports.admin and server.ports.proxy")]
    [InlineData("controller: {ports: {admin: 8443}}", "controller.ports.admin and controller.ports.webhook")]
    [InlineData("server: {servicePorts: 29999-20000}", "server.servicePorts is 29999-20000")]
    [InlineData("{auth: {clients: {revoked: [eve]}}, server: {config: {proxy: {auth: {revoked-file: /mine}}}}}", "auth.clients.revoked and")]
    [InlineData("server: {config: {upstream: {auth: {customers-file: /mine}}}}", "ignore every PicoCustomer")]
    [InlineData("server: {tls: {upstreamIssuerRef: {kind: Issuer}}}", "server.tls.upstreamIssuerRef has no name")]
    [InlineData("server: {tls: {proxyServerName: pico.example.com}}", "set server.tls.proxySecret")]
    [InlineData("server: {replicas: 0}", "server.replicas is 0")]
    [InlineData("server: {autoscaling: {enabled: true, minReplicas: 11}}", "server.autoscaling.maxReplicas")]
    [InlineData("server: {services: {proxy: {nodePort: 30000}}}", "server.services.proxy.type")]
    [InlineData("images: {copyAgentPullSecrets: true}", "images.agentPullSecrets")]
    public async Task Values_ThatDoNotFitTogether_AreRefused_WithWhatToDo(string values, string advice)
    {
        var render = await Helm.TryAsync(values);

        Assert.NotEqual(0, render.ExitCode);
        Assert.Contains(advice, render.Error, StringComparison.Ordinal);
    }

    private static async Task<JsonObject> ReadValuesAsync() =>
        Rendering.Parse(await File.ReadAllTextAsync(Path.Combine(Helm.Chart, "values.yaml"), TestContext.Current.CancellationToken)).Objects[0].Json;

    private static IEnumerable<(string Path, JsonObject Schema)> Objects(JsonObject schema, string path)
    {
        if (schema["properties"] is not JsonObject properties)
            yield break;
        yield return (path, schema);
        foreach (var (name, inner) in properties)
        {
            foreach (var deeper in Objects(inner!.AsObject(), $"{path}.{name}"))
                yield return deeper;
        }
    }

    private static IEnumerable<string> Named(JsonObject schema, string path) => schema["properties"] is JsonObject properties
        ? properties.SelectMany(p => Named(p.Value!.AsObject(), path.Length == 0 ? p.Key : $"{path}.{p.Key}"))
        : [path];

    private static IEnumerable<string> Names(JsonNode? value, JsonObject schema, string path) => schema["properties"] is JsonObject properties && value is JsonObject members
        ? members.SelectMany(m => properties[m.Key] is JsonObject inner ? Names(m.Value, inner, path.Length == 0 ? m.Key : $"{path}.{m.Key}") : [$"{path}.{m.Key} is not in the schema"])
        : [path];
}
