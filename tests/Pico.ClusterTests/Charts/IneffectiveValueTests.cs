namespace Pico.ClusterTests.Charts;

/// <summary>A value that was meant to restrict is obeyed, or the notes of the installation say that it is not.</summary>
public sealed class IneffectiveValueTests
{
    [Theory]
    [InlineData("auth: {clients: {publicKeyEntries: [clients.pub]}}", "auth.clients lists entries, but no keysSecret")]
    [InlineData("networkPolicy: {proxyFrom: [{podSelector: {}}]}", "networkPolicy.proxyFrom has no effect")]
    [InlineData("networkPolicy: {egress: {extra: [{ports: [{port: 8443}]}]}}", "networkPolicy.egress.extra has no effect")]
    [InlineData("networkPolicy: {enabled: true, adminFrom: [{namespaceSelector: {matchLabel: {a: b}}, podselector: {}}]}", "key matchLabel, podselector.")]
    [InlineData("networkPolicy: {enabled: true, upstreamFrom: [{ipBlock: {cidr: 10.0.0.0/8, exept: [10.1.0.0/16]}}]}", "unknown key exept.")]
    [InlineData("networkPolicy: {enabled: true, proxyFrom: [{podSelector: {matchLabels: {a: b}}}, {ipBlock: {cidr: 10.0.0.0/8}}]}", null)]
    public async Task Notes_WarnOfARestrictionWithoutEffect(string values, string? warning)
    {
        var notes = Helm.Unwrapped(await Helm.NotesAsync(values));

        Assert.Equal(warning is not null, notes.Contains(warning ?? "WARNING: networkPolicy", StringComparison.Ordinal));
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
