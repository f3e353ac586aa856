namespace Pico.ClusterTests.Charts;

/// <summary>A value that would restrict is obeyed or refused. The notes warn of other values without effect.</summary>
public sealed class IneffectiveValueTests
{
    private const string Workload = "server: {enabled: false}\ninjector: {agent: {server: 'wss://agents.example.com'}}\n";

    [Theory]
    [InlineData("auth: {clients: {publicKeyEntries: [clients.pub]}}", "auth.clients lists entries, but no keysSecret")]
    [InlineData("auth: {operators: {revoked: ['# left in May', eve]}}", "auth.operators.revoked has no effect")]
    [InlineData("auth: {serviceAccounts: {enabled: false}, clients: {revoked: [eve]}}", "auth.clients.revoked has no effect")]
    [InlineData("{auth: {serviceAccounts: {enabled: false}, agents: {revoked: [eve]}}, server: {servicePorts: ''}}", "auth.agents.revoked has no effect")]
    [InlineData("auth: {serviceAccounts: {enabled: false, policy: prefix}}", "auth.serviceAccounts.policy has no effect")]
    [InlineData("networkPolicy: {proxyFrom: [{podSelector: {}}]}", "networkPolicy.proxyFrom is set, but would not be enforced")]
    [InlineData("networkPolicy: {enabled: true, adminFrom: [{namespaceSelector: {matchLabel: {a: b}}, podselector: {}}]}", "key matchLabel, podselector.")]
    [InlineData("networkPolicy: {enabled: true, upstreamFrom: [{ipBlock: {cidr: 10.0.0.0/8, exept: [10.1.0.0/16]}}]}", "unknown key exept.")]
    [InlineData(Workload + "auth: {agents: {revoked: [edge/shop/web]}}", "no effect without servers: auth.agents.")]
    [InlineData(Workload + "networkPolicy: {adminFrom: [{podSelector: {}}]}", "networkPolicy.adminFrom is set, but would not be enforced")]
    public async Task Restriction_WithoutEffect_IsRefused(string values, string error)
    {
        var render = await Helm.TryAsync(values);

        Assert.NotEqual(0, render.ExitCode);
        Assert.Contains(error, render.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("networkPolicy: {enabled: true, proxyFrom: [{podSelector: {matchLabels: {a: b}}}, {ipBlock: {cidr: 10.0.0.0/8}}]}")]
    [InlineData("auth: {agents: {revoked: [shop/web]}, clients: {revoked: [jobs/sync]}, operators: {revoked: ['# nobody']}}")]
    [InlineData("auth: {serviceAccounts: {enabled: false}, agents: {revoked: [acme]}}")]
    [InlineData("{auth: {operators: {revoked: [eve]}}, server: {config: {admin.auth.jwks-url: 'https://example.com/keys'}}}")]
    public async Task Restriction_WithEffect_IsRendered(string values) => Assert.Equal("", (await Helm.TryAsync(values)).Error);

    [Fact]
    public async Task Notes_WarnOfEgressRulesWithoutEffect()
    {
        var notes = Helm.Unwrapped(await Helm.NotesAsync("networkPolicy: {egress: {extra: [{ports: [{port: 8443}]}]}}"));

        Assert.Contains("networkPolicy.egress.extra has no effect", notes, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("limits: {ephemeral-storage: 1Gi, cpu: 1}, request: {cpu: 1}", "no effect: limits.ephemeral-storage, request.")]
    [InlineData("limits: {cpu: 1, memory: null}, requests: null, claims: []", null)]
    public async Task Notes_WarnOfAgentResourcesWithoutEffect(string resources, string? warning)
    {
        var notes = Helm.Unwrapped(await Helm.NotesAsync($"injector: {{agent: {{resources: {{{resources} }} }} }}"));

        Assert.Equal(warning is not null, notes.Contains(warning ?? "injector.agent.resources", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Unclaimed_InTheServersOptions_IsNotUndoneByTheDefaultPolicy()
    {
        var rendering = (await Helm.TryAsync("server: {config: {upstream: {auth: {unclaimed: prefix}}}}")).Succeeded();

        Assert.Contains("unclaimed: prefix", rendering.Text, StringComparison.Ordinal);
    }
}
