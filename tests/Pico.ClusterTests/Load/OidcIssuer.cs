using Pico.ClusterTests.Fixtures;
using Pico.ClusterTests.Workload;

namespace Pico.ClusterTests.Load;

/// <summary>Runs <c>Peers/issuer.js</c> in the release's namespace, so that the servers need OIDC discovery for their own cluster's keys.</summary>
internal sealed class OidcIssuer(Kubectl kubectl) : IAsyncDisposable
{
    private const string Home = PicoRelease.Namespace;
    private const string Host = $"issuer.{Home}.svc";
    private const string Url = $"https://{Host}:8443";

    private readonly ClusterKey _key = new();

    /// <summary>The chart's values. The servers share the issuer's ServiceAccount, whose token their requests get.</summary>
    public static IReadOnlyList<string> Values { get; } =
    [
        "server.serviceAccount.create=false,server.serviceAccount.name=issuer",
        "server.extraVolumes[0].name=issuer,server.extraVolumes[0].secret.secretName=issuer",
        "server.extraVolumeMounts[0].name=issuer,server.extraVolumeMounts[0].mountPath=/issuer",
        "server.extraEnv[0].name=PICO_KUBE_CONFIG,server.extraEnv[0].value=/issuer/kubeconfig",
        "server.extraEnv[1].name=SSL_CERT_FILE,server.extraEnv[1].value=/issuer/ca.crt",
    ];

    /// <summary>A token that only this issuer's keys verify.</summary>
    public string MintToken() => _key.MintToken(Url);

    public async Task StartAsync()
    {
        using var folder = new TempFolder();
        var authority = new TestAuthority("authority");
        var files = authority.Issue(Host).WriteTo(folder);
        var kubeConfig = $$"""
            current-context: here
            contexts: [{name: here, context: {cluster: here, user: here, namespace: {{Home}} } }]
            clusters: [{name: here, cluster: {server: "https://{{Host}}:6443", certificate-authority: /issuer/ca.crt} }]
            users: [{name: here, user: {token: "{{MintToken()}}"} }]
            """;
        await kubectl.TryAsync("create", "namespace", Home);
        await kubectl.RunAsync(
            "create", "secret", "generic", "issuer", "--namespace", Home, $"--from-file=ca.crt={authority.WriteTo(folder)}",
            $"--from-file=tls.crt={files.Certificate}", $"--from-file=tls.key={files.Key}",
            $"--from-file={folder.Write("keys.json", _key.Jwks)}", $"--from-file={folder.Write("kubeconfig", kubeConfig)}");
        await kubectl.ApplyAsync(Home, $$"""
            apiVersion: v1
            kind: ServiceAccount
            metadata: {name: issuer}
            ---
            apiVersion: v1
            kind: Service
            metadata: {name: issuer}
            spec: {selector: {app: issuer}, ports: [{name: api, port: 6443}, {name: keys, port: 8443}]}
            ---
            apiVersion: v1
            kind: Pod
            metadata: {name: issuer, labels: {app: issuer} }
            spec:
              serviceAccountName: issuer
              terminationGracePeriodSeconds: 1
              volumes: [{name: issuer, secret: {secretName: issuer} }]
              containers:
                - name: main
                  image: {{Images.Clients}}
                  command: [node, /peers/issuer.js]
                  resources: {requests: {cpu: 100m} }
                  readinessProbe: {tcpSocket: {port: 6443}, periodSeconds: 2}
                  volumeMounts: [{name: issuer, mountPath: /issuer}]
            """);
        await kubectl.UntilAsync("the issuer runs", Home, "pod/issuer", TimeSpan.FromMinutes(2), PicoRelease.IsReady);
    }

    /// <summary>Drops the packets to the issuer, but not those to the API server.</summary>
    public Task BlockAsync() => kubectl.ApplyAsync(Home, """
        apiVersion: networking.k8s.io/v1
        kind: NetworkPolicy
        metadata: {name: issuer}
        spec: {podSelector: {matchLabels: {app: issuer}}, ingress: [{ports: [{port: 6443}]}]}
        """);

    public Task UnblockAsync() => kubectl.RunAsync("delete", "networkpolicy/issuer", "--namespace", Home);

    public async ValueTask DisposeAsync() =>
        await kubectl.RunAsync("delete", "networkpolicy,pod,service,serviceaccount,secret", "issuer", "--namespace", Home, "--ignore-not-found");
}
