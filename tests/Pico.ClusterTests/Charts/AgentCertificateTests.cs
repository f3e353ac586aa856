namespace Pico.ClusterTests.Charts;

/// <summary>The certificate for agents that cert-manager issues. It is only rendered; <see cref="ObjectSchemaTests"/> checks its schema.</summary>
public sealed class AgentCertificateTests
{
    private const string Issuer = "upstreamIssuerRef: {kind: ClusterIssuer, name: letsencrypt}";

    [Theory]
    [InlineData("upstreamServerName: agents.example.com", "dnsNames", "agents.example.com")]
    [InlineData("upstreamServerName: 192.0.2.1", "ipAddresses", "192.0.2.1")]
    [InlineData("upstreamServerName: ''", "dnsNames", "pico-upstream.pico.svc.cluster.local")]
    public async Task Certificate_IsForTheOneNameThatAgentsExpect(string name, string field, string expected)
    {
        var certificate = Assert.Single((await Helm.RenderWithAsync($"server: {{tls: {{ {Issuer}, {name} }} }}")).Of("Certificate")).Spec;

        Assert.Equal([expected], certificate[field]!.AsArray().Select(item => $"{item}"));
        Assert.Equal("""{"kind":"ClusterIssuer","name":"letsencrypt"}""", certificate["issuerRef"]!.ToJsonString());
    }

    [Theory]
    [InlineData("agents.example.com", true)]
    [InlineData("a-name-that-has-sixty-four-characters-in-all.for-its.example.com", true)]
    [InlineData("a-name-that-has-sixty-five-characters-in-all.for-pico.example.com", false)]
    [InlineData("192.0.2.1", false)]
    public async Task Certificate_HasItsNameAsTheCommonName_WhereThatIsPermitted(string name, bool isPermitted)
    {
        var rendering = await Helm.RenderWithAsync($"server: {{tls: {{ {Issuer}, upstreamServerName: {name} }} }}");

        Assert.Equal(isPermitted ? name : null, (string?)Assert.Single(rendering.Of("Certificate")).Spec["commonName"]);
    }

    [Theory]
    [InlineData("''", "pico-upstream-certificate")]
    [InlineData("agents-tls", "agents-tls")]
    public async Task Issuer_GivesWhatASecretOfOnesOwnGives_AndTheCertificateThatFillsIt(string given, string secret)
    {
        const string Rest = "injector: {agent: {serverCa: configmap/pico-ca}}";

        var issued = await Helm.RenderWithAsync($"{{server: {{tls: {{ {Issuer}, upstreamSecret: {given}, upstreamServerName: a.example.com}} }}, {Rest} }}");
        var own = await Helm.RenderWithAsync($"{{server: {{tls: {{upstreamSecret: {secret}, upstreamServerName: a.example.com}} }}, {Rest} }}");

        Assert.Equal(secret, (string?)Assert.Single(issued.Of("Certificate")).Spec["secretName"]);
        Assert.Contains("--agent.server=wss://pico-upstream.pico.svc.cluster.local:8001", issued.Arguments("pico-controller"));
        Assert.Equal(own.Objects.Select(o => o.Json.ToJsonString()), issued.Objects.Where(o => o.Kind != "Certificate").Select(o => o.Json.ToJsonString()));
    }
}
