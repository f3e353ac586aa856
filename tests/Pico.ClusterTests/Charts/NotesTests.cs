namespace Pico.ClusterTests.Charts;

/// <summary>What Helm prints after an installation.</summary>
public sealed class NotesTests
{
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
        Assert.Matches("(?m)^Pico ", notes);
        Assert.DoesNotMatch("(?ms)^Pico .*WARNING", notes);
    }

    [Fact]
    public async Task Notes_OfTheDefaults_HaveNoWarning() => Assert.StartsWith("Pico ", await Helm.NotesAsync("{}"), StringComparison.Ordinal);

    [Fact]
    public async Task Notes_OfRestrictedServices_WarnOfTheProxyPort_OrSayWhoMustBeAdmitted()
    {
        const string Policy = "networkPolicy: {enabled: true, remoteFrom: [{podSelector: {}}]";

        var open = await Helm.NotesAsync(Policy + "}");
        var closed = await Helm.NotesAsync(Policy + ", proxyFrom: [{podSelector: {}}]}");
        var certified = await Helm.NotesAsync(Policy + "}\nserver: {config: {proxy: {tls: {client-ca-file: /ca.pem}}}}");

        Assert.StartsWith("WARNING: Every pod can use the proxy port", open, StringComparison.Ordinal);
        Assert.StartsWith("Pico ", closed, StringComparison.Ordinal);
        Assert.StartsWith("Pico ", certified, StringComparison.Ordinal);
        Assert.Contains("pico.dev/forward: 5432=acme-db.\nnetworkPolicy.proxyFrom must allow those pods.", closed, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("{}", false, false)]
    [InlineData("server: {config: {proxy: null}}", false, false)]
    [InlineData("server: {config: {proxy: {auth: {clock-skew: 1m}}}}", false, false)]
    [InlineData("server: {config: {proxy: {auth: {jwks-url: 'https://example.com/keys'}}}}", true, true)]
    [InlineData("auth: {clients: {keysSecret: keys, jwksEntry: jwks.json}}", true, true)]
    [InlineData("{auth: {clients: {keysSecret: keys, jwksEntry: jwks.json}}, tests: {clientTokenSecret: mine}}", true, false)]
    public async Task Notes_NameTheClientProxy_AndTheTokenThatHelmTestThenNeeds(string values, bool hasClientProxy, bool lacksToken)
    {
        var notes = await Helm.NotesAsync(values);

        Assert.Equal(hasClientProxy, notes.Contains("The SOCKS5 and HTTP proxy at", StringComparison.Ordinal));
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
}
