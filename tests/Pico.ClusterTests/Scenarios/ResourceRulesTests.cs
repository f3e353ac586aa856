using Pico.ClusterTests.Fixtures;

namespace Pico.ClusterTests.Scenarios;

/// <summary>The CEL rules of the resource definition, on the API server.</summary>
public sealed class ResourceRulesTests(PicoRelease pico)
{
    private const string Pods = "selector: {matchLabels: {app: web}}, port: 80, ";
    private const string Service = "serviceRef: {name: web, port: 80}, ";
    private const string Authority = "caCertificateRefs: [{kind: Secret, name: a}]";

    [Fact]
    public async Task Resource_ThatBreaksARule_IsRefusedWithThatRulesMessage()
    {
        (string Spec, string Message)[] cases =
        [
            ("protocol: HTTP", "specify exactly one of 'selector' (together with 'port'), 'serviceRef', or 'remote'"),
            (Pods + Service, "specify exactly one of 'selector' (together with 'port')"),
            ("remote: {}, healthCheck: {path: /}", "omit them when 'remote' is set"),
            (Service + "service: {port: 80}", "the 'service' field requires 'remote'"),
            ("remote: {}, port: 80", "selector and port must be set together"),
            (Pods + "replicas: 2", "require serviceRef"),
            (Pods + "tls: {serverName: a}", "tls requires protocol HTTPS"),
            (Pods + $"protocol: HTTPS, tls: {{{Authority}}}", "caCertificateRefs requires serviceRef"),
            (Service + $"protocol: HTTPS, tls: {{{Authority}, insecureSkipVerify: true}}", "cannot be used with insecureSkipVerify"),
            (Pods + "protocol: TCP, healthCheck: {path: /}", "healthCheck.path requires HTTP"),
            (Pods + "protocol: TCP, hostHeader: local", "apply only to HTTP"),
            (Pods + "protocol: TCP, sessionPersistence: {type: Cookie}", "apply only to HTTP"),
            (Pods + "sessionPersistence: {type: Header}", "requires the header name"),
            (Pods + "responseTimeout: 48h", "must be a duration up to 24h"),
            (Pods + "idleTimeout: 2d", "must be a duration up to 24h"),
            (Pods + "idleTimeout: soon", "must be a duration up to 24h"),
            (Pods + "healthCheck: {interval: 50ms}", "must be a duration from 100ms to 24h"),
            ("serviceRef: {name: web, port: 0}", "(1 to 65535) or port name"),
            (Pods + "access: {tokn: true}", "specify at least one of 'token', 'basic', 'preflight', 'networks' or 'clients'"),
            (Service + "tokenSecretRef: {name: token}, access: {clients: [jobs/sync]}", "omit remote, server and tokenSecretRef"),
            (Pods + "access: {networks: [10.0.0.0/33]}", "at most 32, or 128"),
            (Pods + "access: {networks: ['::/129']}", "at most 32, or 128"),
        ];
        await pico.EnsureInstalledAsync();

        var refusals = (await ApplyAsync(cases.Select(c => c.Spec))).Error.Split("Error from server")[1..];

        Assert.Equal(cases.Length, refusals.Length);
        Assert.All(cases.Zip(refusals), pair =>
        {
            Assert.Contains(pair.First.Message, pair.Second, StringComparison.Ordinal);
            Assert.DoesNotMatch("oneOf|Required value|should match|evaluating rule", pair.Second);
        });
    }

    [Theory]
    [InlineData("PicoEndpoint", "endpointId: a, " + Pods + "ACCESS")]
    [InlineData("PicoCustomer", "endpoints: [{name: web, ACCESS}]")]
    public async Task BlankAccess_IsRefusedByName_ButAccessCanBeRemoved(string kind, string spec)
    {
        await using var scene = await pico.CreateNamespaceAsync();

        var created = await pico.Kubectl.TryCreateAsync(scene.Name, Resource("access: null"));
        (await ApplyOnTheServerAsync("access: {basic: true}")).Succeeded();
        var blanked = await ApplyOnTheServerAsync("access: null");
        var removed = await ApplyOnTheServerAsync("protocol: HTTP");

        TestContext.Current.SendDiagnosticMessage(created.Error);
        Assert.All([created, blanked], refusal => Assert.Contains(".access: Unsupported value", refusal.Error, StringComparison.Ordinal));
        Assert.DoesNotContain("access", removed.Succeeded().Text, StringComparison.Ordinal);

        string Resource(string access) =>
            $"apiVersion: pico.dev/v1alpha1\nkind: {kind}\nmetadata: {{name: a}}\nspec: {{ {spec.Replace("ACCESS", access, StringComparison.Ordinal)} }}";

        Task<CommandResult> ApplyOnTheServerAsync(string access) =>
            pico.Kubectl.TryApplyAsync(scene.Name, Resource(access), "--server-side", "--output=jsonpath={.spec}");
    }

    [Fact]
    public async Task Resource_AtTheEdgeOfEachRule_IsAdmitted()
    {
        await pico.EnsureInstalledAsync();

        (await ApplyAsync([
            Pods + "responseTimeout: 24h, idleTimeout: 1d, healthCheck: {interval: 100ms, timeout: 1m30s}",
            Pods + "responseTimeout: '0', idleTimeout: 0.5d, access: {token: false}",
            Pods + "access: {networks: [10.0.0.1/32, 10.0.0.1, '::1/128', '2001:db8::/48']}",
            Pods + "protocol: TCP, sessionPersistence: {type: Address}",
            Pods + "protocol: H2, tls: {serverName: a}",
            Service + "protocol: H2, tls: {insecureSkipVerify: false, caCertificateRefs: [{group: '', kind: ConfigMap, name: kube-root-ca.crt}]}",
            "serviceRef: {name: web, port: 65535}",
            "serviceRef: {name: web, port: http}",
        ])).Succeeded();
    }

    private Task<CommandResult> ApplyAsync(IEnumerable<string> specs) => pico.Kubectl.TryApplyAsync(
        Kubectl.DryRunNamespace,
        string.Join("\n---\n",
            specs.Select((spec, i) => $"apiVersion: pico.dev/v1alpha1\nkind: PicoEndpoint\nmetadata: {{name: a{i}}}\nspec: {{endpointId: a, {spec} }}")),
        "--dry-run=server");
}
