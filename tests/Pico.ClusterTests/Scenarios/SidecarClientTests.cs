using System.Net;
using Pico.ClusterTests.Fixtures;
using Pico.IntegrationTests.Fixtures;

namespace Pico.ClusterTests.Scenarios;

/// <summary>To an annotated application, Pico's clients look like a Service's.</summary>
[Trait(IPFamily.Trait, IPFamily.IPv6)]
public sealed class SidecarClientTests(PicoRelease pico)
{
    // Each port answers with its client's address. The page /remote, for health checks, refuses loopback. Nothing listens for the first 10 s.
    private const string Application = """
        const answer = ({url, socket: {remoteAddress: client}}, response) =>
          response.writeHead(url == "/remote" && client != process.env.POD_IP ? 403 : 200).end(client);
        const hosts = [net.isIPv6(process.env.POD_IP) ? "::" : "0.0.0.0", process.env.POD_IP, "127.0.0.1", "::1", "0.0.0.0"];
        setTimeout(() => hosts.forEach((host, n) => http.createServer(answer).listen(8080 + n, host)), 10000);
        """;

    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(3);

    [Fact]
    public async Task PostgreSql_WithThePublicImagesRules_AsksPicosClientsForItsPassword()
    {
        await using var scene = await pico.CreateNamespaceAsync();
        var id = scene.Endpoint("db");
        await scene.ApplyAsync($$"""
            apiVersion: v1
            kind: Pod
            metadata: {name: db, annotations: {pico.dev/endpoints: "{{id}}/tcp://localhost:5432"} }
            spec:
              terminationGracePeriodSeconds: 1
              containers: [{name: db, image: "docker.io/library/postgres:17", env: [{name: POSTGRES_PASSWORD, value: example}]}]
            """);
        await using var proxy = await PodPort.ForwardAsync(scene.Kubectl, PicoRelease.Namespace, "service/pico-proxy", 8000);
        var port = Ports.Free();
        await using var forward = PicoProgram.Start("forward", $"127.0.0.1:{port}={id}", "--server", proxy.Address.ToString());

        await Eventually.TrueAsync("the password opens the database", Patience, async _ => (await LogInAsync("postgres:example")).ExitCode == 0);

        Assert.Contains("no password supplied", (await LogInAsync("postgres")).Error, StringComparison.Ordinal);
        // The image does trust loopback.
        await scene.Kubectl.RunAsync("exec", "db", "-c", "db", "-n", scene.Name, "--", "psql", "-w", "-h", "127.0.0.1", "-U", "postgres", "-c", "select 1");

        Task<CommandResult> LogInAsync(string user) => Command.RunAsync(Tool.Psql, "--no-password", "-c", "select 1", $"postgres://{user}@127.0.0.1:{port}");
    }

    [Fact]
    public async Task Application_ThatStartsAfterItsAgent_SeesThePodsAddress_UnlessItOrTheAnnotationChoosesLoopback()
    {
        await using var scene = await pico.CreateNamespaceAsync();
        var isIPv6 = $"{(await scene.Kubectl.FindAsync("default", "service/kubernetes"))!["spec"]!["ipFamilies"]![0]}" == IPFamily.IPv6;
        (string Id, string Address, string? Client)[] endpoints =
        [
            (scene.Endpoint("all"), "8080", null),
            (scene.Endpoint("checked"), "8080?health=/remote&health-interval=1s", null),
            (scene.Endpoint("own"), "8081", null),
            (scene.Endpoint("four"), "8082", "127.0.0.1"),
            (scene.Endpoint("six"), "8083", "::1"),
            (scene.Endpoint("literal"), "127.0.0.1:8084", "127.0.0.1"),
            (scene.Endpoint("only-ipv4"), "8084", isIPv6 ? "127.0.0.1" : null),
        ];
        await scene.ApplyAsync($$"""
            apiVersion: v1
            kind: Pod
            metadata: {name: web, annotations: {pico.dev/endpoints: "{{string.Join(',', endpoints.Select(e => $"{e.Id}/{e.Address}"))}}"} }
            spec:
              terminationGracePeriodSeconds: 1
              containers:
                - name: main
                  image: {{Images.Clients}}
                  command: [node, -e, '{{Application.ReplaceLineEndings(" ")}}']
                  env: [{name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP} } }]
            """);
        var pod = await scene.Kubectl.UntilAsync("it has an address", scene.Name, "pod/web", Patience, found => found["status"]?["podIP"] is not null);

        foreach (var (id, _, client) in endpoints)
        {
            await scene.UntilAllAnswerAsync(id, Patience, (status, body) =>
            {
                if (status == HttpStatusCode.OK)
                    Assert.Equal(client ?? (string?)pod["status"]!["podIP"], body);
                return status == HttpStatusCode.OK;
            });
        }
    }
}
