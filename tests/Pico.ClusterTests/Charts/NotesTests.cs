namespace Pico.ClusterTests.Charts;

/// <summary>What Helm prints after an installation.</summary>
public sealed class NotesTests
{
    private const string Published = "WARNING: The proxy port is published without authentication.";

    private const string Production = """
        server:
          sessionGracePeriod: 10m
          tls: {upstreamSecret: agents-tls, upstreamServerName: agents.example.com}
        injector: {agent: {serverCa: configmap/pico-ca}}
        auth: {clients: {keysSecret: pico-clients, publicKeyEntries: [clients.pub]}}
        """;

    public static IEnumerable<TheoryDataRow<string, string>> Usual { get; } =
        [.. ValueSets.Names.Select(name => new TheoryDataRow<string, string>(name, "{}")), new(ValueSets.Default, Production), new("eks", Production)];

    [Theory]
    [MemberData(nameof(Usual))]
    public async Task Notes_FitOneScreen_WithTheWarningsFirst(string set, string values)
    {
        var notes = await Helm.NotesAsync(values, "--values", ValueSets.File(set));

        var lines = notes.Split('\n');
        Assert.True(lines.Length <= 24 && lines.All(line => line.Length <= 100), notes);
        Assert.StartsWith(set == ValueSets.Workload ? "Pico " : "WARNING: ", notes, StringComparison.Ordinal);
        Assert.DoesNotContain(lines.SkipWhile(line => line.Length > 0), line => line.Contains("WARNING", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("{}", true, true)]
    [InlineData("networkPolicy: {enabled: true}", true, false)]
    [InlineData("auth: {operators: {keysSecret: keys, jwksEntry: jwks.json}}", true, false)]
    [InlineData("networkPolicy: {enabled: true, remoteFrom: [{podSelector: {}}]}", false, false, true)]
    [InlineData("networkPolicy: {enabled: true, remoteFrom: [{podSelector: {}}], proxyFrom: [{podSelector: {}}]}", false, false)]
    [InlineData("server: {servicePorts: ''}", false, true)]
    public async Task Notes_SayWhatEveryPodCanReach(string values, bool customers, bool admin, bool proxy = false)
    {
        var notes = await Helm.NotesAsync(values);

        Assert.Equal(customers, notes.Contains("* reach your customers' Services", StringComparison.Ordinal));
        Assert.Equal(proxy, notes.Contains("* use the proxy port", StringComparison.Ordinal));
        Assert.Equal(admin, notes.Contains("* read the admin port", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("server: {services: {proxy: {type: LoadBalancer}}}", true)]
    [InlineData("server: {services: {proxy: {type: NodePort}}}", true)]
    [InlineData("ingress: {proxy: {enabled: true, hosts: [web.example.com]}}", true)]
    [InlineData("gateway: {proxy: {enabled: true, parentRefs: [{name: public}]}}", true)]
    [InlineData("{server: {services: {upstream: {type: LoadBalancer}}}, ingress: {upstream: {enabled: true, hosts: [agents.example.com]}}}", false)]
    public async Task Notes_WarnOfTheProxyPort_IfItIsPublished(string values, bool warns) =>
        Assert.Equal(warns, (await Helm.NotesAsync(values)).Contains(Published, StringComparison.Ordinal));

    [Theory]
    [InlineData("auth: {clients: {keysSecret: keys, jwksEntry: jwks.json}}", false)]
    [InlineData("server: {config: {proxy.auth.jwks-url: 'https://example.com/keys'}}", false)]
    [InlineData("server: {extraEnv: [{name: PICO_PROXY_AUTH_SECRET, valueFrom: {secretKeyRef: {name: keys, key: secret}}}]}", false)]
    [InlineData("server: {config: {proxy: {tls: {client-ca-file: /ca.pem}}}}", false)]
    [InlineData("server: {config: {proxy: {tls: {client-ca-file: /ca.pem, client-auth: request}}}}", true)]
    [InlineData("server: {config: {proxy: {tls: {client-ca-file: /ca.pem, client-auth: off}}}}", true)]
    [InlineData("server: {config: {proxy: {auth: {jwks-url: '', secret-files: []}}}}", true)]
    [InlineData("auth: {agents: {keysSecret: keys, jwksEntry: jwks.json}}", true)]
    public async Task Notes_WarnOfAPublishedProxyPort_UnlessItAuthenticatesClients(string values, bool warns)
    {
        var notes = await Helm.NotesAsync(values, "--set", "server.services.proxy.type=LoadBalancer");

        Assert.Equal(warns, notes.Contains(Published, StringComparison.Ordinal));
    }

    [Fact]
    public async Task Notes_OfAReleaseThatIsClosed_HaveNoWarning_ButSayWhoMustBeAdmitted()
    {
        var notes = await Helm.NotesAsync("""
            networkPolicy: {enabled: true, remoteFrom: [{podSelector: {}}], proxyFrom: [{podSelector: {}}]}
            auth: {serviceAccounts: {policy: prefix}}
            """);

        Assert.StartsWith("Pico ", notes, StringComparison.Ordinal);
        Assert.Contains("pico.dev/forward: 5432=acme-db.\nnetworkPolicy.proxyFrom must allow those pods.", notes, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("{}", false, false)]
    [InlineData("server: {config: {proxy: null}}", false, false)]
    [InlineData("server: {config: {proxy: {auth: {clock-skew: 1m}}}}", false, false)]
    [InlineData("server: {config: {proxy: {auth: {jwks-url: 'https://example.com/keys'}}}}", true, true)]
    [InlineData("auth: {clients: {keysSecret: keys, jwksEntry: jwks.json}}", true, true)]
    [InlineData("{auth: {clients: {keysSecret: keys, jwksEntry: jwks.json}}, tests: {clientTokenSecret: mine}}", true, false)]
    public async Task Notes_NameTheDoor_AndTheTokenThatHelmTestThenNeeds(string values, bool hasDoor, bool lacksToken)
    {
        var notes = await Helm.NotesAsync(values);

        Assert.Equal(hasDoor, notes.Contains("The SOCKS5 and HTTP proxy at", StringComparison.Ordinal));
        Assert.Equal(lacksToken, notes.Contains("tests.clientTokenSecret", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("server: {tls: {upstreamIssuerRef: {name: a}}}", "server: {tls: {upstreamServerName: a.example.com}}", "no public issuer signs")]
    public async Task Notes_WarnOfValues_WithWhichSidecarsCannotWork(string values, string remedy, string warning)
    {
        using var folder = new TempFolder();

        Assert.Contains(warning, Helm.Unwrapped(await Helm.NotesAsync(values)), StringComparison.Ordinal);
        Assert.DoesNotContain(warning, Helm.Unwrapped(await Helm.NotesAsync(remedy, "--values", folder.Write("first.yaml", values))), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("eks", "networkPolicy: {enabled: true}", true)]
    [InlineData("eks", "{networkPolicy: {enabled: true}, server: {servicePorts: ''}}", false)]
    [InlineData("eks", "{}", false)]
    [InlineData("aks", "networkPolicy: {enabled: true}", false)]
    public async Task Notes_WarnOfThePortLimitOnEks_IfServicesGetPolicies(string set, string values, bool warns) =>
        Assert.Equal(warns, (await Helm.NotesAsync(values, "--values", ValueSets.File(set))).Contains("24 ports", StringComparison.Ordinal));

    [Theory]
    [InlineData("eks", "14m", "15m", "EKS")]
    [InlineData("aks", "29m", "30m", "AKS")]
    [InlineData("gke-private", "59m", "1h", "GKE")]
    public async Task Notes_WarnOfLingering_BeyondTheCloudsLimit(string set, string within, string beyond, string cloud)
    {
        Assert.DoesNotContain(cloud, await NotesAsync(within), StringComparison.Ordinal);
        Assert.Contains(cloud, await NotesAsync(beyond), StringComparison.Ordinal);

        Task<string> NotesAsync(string linger) => Helm.NotesAsync($"server: {{sessionGracePeriod: {linger}}}", "--values", ValueSets.File(set));
    }
}
