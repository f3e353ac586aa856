using Pico.IntegrationTests.Fixtures;
using Pico.Kubernetes.Endpoints.Sidecars;
using Pico.Kubernetes.Resources;
using Pico.Tests.Fixtures.Kubernetes;

namespace Pico.IntegrationTests.MixedVersions;

/// <summary>Agents of every release stay beside their pods when the controller is upgraded.</summary>
[Slow(OnlyWaits = true)]
public sealed class ControllerFilesTests
{
    private const string Settings = "hostHeader: local, origin: local, sessionPersistence: {type: Cookie}, responseTimeout: 1m30s, idleTimeout: 0s, maxStreams: 9, access: {token: true}";

    public static MatrixTheoryData<string, bool> Agents { get; } = new(ReleasedPrograms.All, [true, false]);

    [Theory(Timeout = 900_000)]
    [MemberData(nameof(Agents))]
    public async Task ReleasedAgent_WithTheFilesOfAnEndpointWithEverySetting_RegistersIt(string release, bool isSidecar)
    {
        var old = await ReleasedPrograms.GetAsync(release);
        using var folder = new TempFolder();
        var port = Ports.Free();
        var files = isSidecar
            ? AgentConfigWriter.Write([Manifests.Resource($"selector: {{matchLabels: {{app: web}}}}, port: {port}, {Settings}")])
            : AgentConfigWriter.Write(Manifests.Resource($"serviceRef: {{name: web, port: http}}, {Settings}").Spec, $"localhost:{port}");
        folder.Write(PicoNames.SettingsKey, files.WithSettings);
        string[] labels = isSidecar ? ["--pod-labels-file", folder.Write("labels", "app=\"web\"\n")] : [];
        await using var server = ServerProcess.Launch(ServerAddresses.Free([]), Surroundings.Here, "--cluster.bind-addr", "");
        await server.WaitUntilReadyAsync();

        await using var agent = PicoProgram.Start(
            "agent", old, ["--server", server.Upstream.GetLeftPart(UriPartial.Authority), "--endpoints-file", folder.Write(PicoNames.ConfigMapKey, files.Plain), .. labels]);

        await agent.WaitUntilAsync("the server has the endpoint", token => Readiness.IsOkAsync(new(server.Admin, "/status/endpoints/web"), token));
    }
}
