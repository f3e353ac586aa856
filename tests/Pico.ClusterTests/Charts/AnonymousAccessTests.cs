namespace Pico.ClusterTests.Charts;

/// <summary>Whom the chart's servers serve without a credential.</summary>
public sealed class AnonymousAccessTests
{
    private const string ClientTokens = "--set=auth.clients.keysSecret=keys,auth.clients.jwksEntry=jwks.json";
    private const string Provider = "--set=server.config.proxy.auth.jwks-url=https://example.com/keys";

    private static readonly string[] Ports = ["proxy", "upstream", "admin"];

    /// <summary>Pods can have public addresses.</summary>
    [Theory]
    [InlineData("{}", "proxy upstream admin")]
    [InlineData("server: {services: {upstream: {type: LoadBalancer}}}", "proxy admin")]
    [InlineData("server: {services: {proxy: {type: NodePort}}}", "upstream admin")]
    [InlineData("ingress: {upstream: {enabled: true, hosts: [agents.example.com]}}", "proxy admin")]
    [InlineData("gateway: {proxy: {enabled: true, parentRefs: [{name: public}], hostnames: [web.localhost]}}", "upstream admin")]
    [InlineData("server: {config: {admin: {allow-unauthenticated-from: [203.0.113.0/24]}}}", "proxy upstream")]
    [InlineData("server: {extraEnv: [{name: PICO_ADMIN_ALLOW_UNAUTHENTICATED_FROM, value: 203.0.113.7}]}", "proxy upstream")]
    public async Task Port_IsOpenToAllAddresses_UnlessItIsPublishedOrTheValuesChoose(string values, string open)
    {
        var rendering = await Helm.RenderWithAsync(values, ClientTokens);

        Assert.Equal(
            open.Split(' '),
            Ports.Where(port => rendering.Variable("pico-server", $"PICO_{port.ToUpperInvariant()}_ALLOW_UNAUTHENTICATED_FROM") == "0.0.0.0/0,::/0"));
    }

    [Theory]
    [InlineData("server: {services: {proxy: {type: LoadBalancer}}}", "proxy")]
    [InlineData("server: {services: {proxy: {type: NodePort}}}", "proxy")]
    [InlineData("ingress: {proxy: {enabled: true, hosts: [web.localhost]}}", "proxy")]
    [InlineData("gateway: {proxy: {enabled: true, parentRefs: [{name: public}], hostnames: [web.localhost]}}", "proxy")]
    [InlineData("{server: {services: {upstream: {type: NodePort}}}, auth: {serviceAccounts: {enabled: false}}}", "upstream")]
    [InlineData("{ingress: {upstream: {enabled: true, hosts: [a.example.com]}}, auth: {serviceAccounts: {enabled: false}}}", "upstream")]
    public async Task Port_WithoutACredential_IsPublishedOnlyWithConsent(string values, string port)
    {
        var option = $"server.config.{port}.allow-unauthenticated-from";

        var refused = await Helm.TryAsync(values);

        Assert.Matches($"the {port} port is published .*: set auth\\..* {option}", refused.Error);
        (await Helm.TryAsync(values, $"--set={option}={{10.0.0.0/8}}")).Succeeded();
    }

    [Theory]
    [InlineData("auth: {clients: {keysSecret: keys, jwksEntry: jwks.json}}", true)]
    [InlineData("server: {config: {proxy.auth.jwks-url: 'https://example.com/keys'}}", true)]
    [InlineData("server: {extraEnv: [{name: PICO_PROXY_AUTH_SECRET, valueFrom: {secretKeyRef: {name: keys, key: secret}}}]}", true)]
    [InlineData("server: {extraEnv: [{name: PICO_PROXY_ALLOW_UNAUTHENTICATED_FROM, value: 10.0.0.0/8}]}", true)]
    [InlineData("server: {config: {proxy: {tls: {client-ca-file: /ca.pem}}}}", true)]
    [InlineData("server: {config: {proxy: {tls: {client-ca-file: /ca.pem, client-auth: request}}}}", false)]
    [InlineData("server: {config: {proxy: {tls: {client-ca-file: /ca.pem, client-auth: off}}}}", false)]
    [InlineData("server: {config: {proxy: {auth: {jwks-url: '', secret-files: []}}}}", false)]
    [InlineData("server: {config: {proxy: {allow-unauthenticated-from: []}, upstream: {allow-unauthenticated-from: [10.0.0.0/8]}}}", false)]
    [InlineData("auth: {agents: {keysSecret: keys, jwksEntry: jwks.json}}", false)]
    public async Task ProxyPort_IsPublished_OnlyIfItsOwnValuesProtectIt(string values, bool isPublished)
    {
        var result = await Helm.TryAsync(values, "--set=server.services.proxy.type=LoadBalancer");

        Assert.Equal((isPublished, !isPublished), (result.ExitCode == 0, result.Error.Contains("is published", StringComparison.Ordinal)));
    }

    [Theory]
    [InlineData("proxy", "{type: LoadBalancer}", true, "Local")]
    [InlineData("proxy", "{type: LoadBalancer, externalTrafficPolicy: Cluster}", true, "Cluster")]
    [InlineData("proxy", "{type: NodePort}", true, null)]
    [InlineData("proxy", "{}", true, null)]
    [InlineData("upstream", "{type: LoadBalancer}", true, null)]
    [InlineData("upstream", "{type: LoadBalancer}", false, "Local")]
    public async Task LoadBalancer_KeepsTheClientsAddress_WhereThatDecidesAccess(string port, string service, bool hasAccounts, string? policy)
    {
        var rendering = await Helm.RenderWithAsync(
            $"server: {{services: {{{port}: {service} }}, config: {{{port}.allow-unauthenticated-from: [10.0.0.0/8]}} }}",
            $"--set=auth.serviceAccounts.enabled={(hasAccounts ? "true" : "false")}");

        Assert.Equal(policy, (string?)rendering.Get("Service", $"pico-{port}").Spec["externalTrafficPolicy"]);
    }

    [Theory]
    [InlineData("{}", "pico-admin")]
    [InlineData("controller: {enabled: false}", "pico-admin")]
    [InlineData("tests: {operatorTokenSecret: unused}", "pico-admin")]
    [InlineData("{auth: {operators: {keysSecret: keys, jwksEntry: jwks.json}}, tests: {operatorTokenSecret: mine}}", "mine")]
    [InlineData("{auth: {serviceAccounts: {enabled: false}}, cluster: {kubernetesDiscovery: false}}", null)]
    public async Task Status_IsClosedToOtherNamespaces_AndHelmTestHasATokenOrDoesNotAsk(string values, string? token)
    {
        var rendering = await Helm.RenderWithAsync(values);

        Assert.Equal("pico/pico-controller", rendering.Variable("pico-server", "PICO_ADMIN_CONTROLLER_ACCOUNT"));
        var test = rendering.Of("Pod").SingleOrDefault(pod => pod.Name == "pico-test-status");
        var source = test?.Spec["volumes"]![0]!["projected"]!["sources"]!.AsArray()[^1];
        Assert.Equal(token, (string?)(source?["serviceAccountToken"]?["audience"] ?? source?["secret"]?["name"]));
        Assert.True(test is null || rendering.Option(test.Name, "token-file") is not null);
    }

    [Theory]
    [InlineData("{}", "")]
    [InlineData("auth: {clients: {requireEndpoints: true}}", "true")]
    [InlineData("auth: {clients: {requireEndpoints: false}}", "false")]
    [InlineData("auth: {clients: {requireEndpoints: false}, agents: {requireEndpoints: false}}", "false false")]
    [InlineData("{auth: {clients: {requireEndpoints: false}}, server: {config: {proxy: {auth: {require-endpoints: true}}}}}", "true")]
    public async Task RequireEndpoints_IsPassedOn_UnlessTheServersOptionsSetIt(string values, string expected)
    {
        var rendering = await Helm.RenderWithAsync(values, Provider);

        var lines = $"{rendering.Get("ConfigMap", "pico-server").Json["data"]!["server.yaml"]}".Split('\n', StringSplitOptions.TrimEntries);
        var settings = lines.Where(line => line.StartsWith("require-endpoints", StringComparison.Ordinal)).Select(line => line.Split(' ')[1]);
        Assert.Equal(expected, string.Join(' ', settings));
    }
}
