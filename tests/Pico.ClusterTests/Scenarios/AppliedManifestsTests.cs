using System.Text.Json.Nodes;
using Pico.ClusterTests.Fixtures;

namespace Pico.ClusterTests.Scenarios;

/// <summary>An installation without Helm, as <c>manifests/README.md</c> says it, rendered for this cluster's version and with the images under test.</summary>
[Collection(nameof(Alone))]
[RunsLast(2)]
public sealed class AppliedManifestsTests(PicoRelease pico)
{
    private static readonly string Source = Path.Combine(Repository.Root, "manifests");
    private static readonly TimeSpan InAMinute = TimeSpan.FromSeconds(60);
    private static readonly string[] Removed = ["controller.yaml", "server.yaml", "users.yaml"];

    [Fact]
    public async Task Manifests_AppliedTwiceWithoutADifference_ServeAnAnnotatedPod_AndAreRemoved()
    {
        await pico.ClusterWithoutItAsync();
        await using var scene = await TestNamespace.CreateAsync(pico);
        using var folder = new TempFolder();
        await RenderAsync(folder);
        try
        {
            await ApplyByGitUrlAsync(folder);
            await KubectlAsync("rollout", "status", "deployment/pico-server", "--timeout=120s");
            await KubectlAsync("rollout", "status", "deployment/pico-controller", "--timeout=120s");
            await pico.UntilJoinedAsync(3, InAMinute);
            var difference = await pico.Kubectl.TryAsync("diff", "--kustomize", folder.Path);
            Assert.True(difference.ExitCode == 0, difference.Text + difference.Error);
            await KubectlAsync("apply", "--kustomize", folder.Path);
            await KubectlAsync("apply", "--server-side", "--dry-run=server", "--kustomize", folder.Path);

            await scene.DeployAsync(Manifests.Service("web", $"pico.dev/inject: \"true\", pico.dev/endpoints: {scene.Endpoint("web")}/8080"), "web");
            await scene.UntilAllServeAsync(scene.Endpoint("web"), InAMinute);
        }
        finally
        {
            foreach (var file in Removed)
                await KubectlAsync("delete", "--filename", folder.File(file));
            await KubectlAsync("apply", "--filename", folder.File("cleanup.yaml"));
            await KubectlAsync("wait", "--for=condition=complete", "job/pico-cleanup", "--timeout=180s");
            await KubectlAsync("delete", "--filename", folder.File("cleanup.yaml"));
        }

        Assert.Null(await scene.Kubectl.FindAsync(PicoRelease.Namespace, "secret/pico-gossip"));
        Assert.Empty(await scene.Kubectl.ListAsync(PicoRelease.Namespace, "deployments,services,configmaps -l app.kubernetes.io/name=pico"));
    }

    // kubectl clones only URLs of a host, so git is told that this one is a local repository.
    private async Task ApplyByGitUrlAsync(TempFolder manifests)
    {
        const string Url = "https://git.invalid/team/pico.git";
        using var empty = new TempFolder();
        var script = $"""
            git init --quiet --initial-branch main origin && cp -r {manifests.Path} origin/manifests
            git -C origin add . && git -C origin -c user.name=test -c user.email=test@example.com commit --quiet --message manifests
            GIT_CONFIG_COUNT=1 GIT_CONFIG_KEY_0=url.file://$PWD/origin.insteadOf GIT_CONFIG_VALUE_0={Url} kubectl apply -k '{Url}//manifests?ref=main'
            """;
        (await new Command(Tool.Bash, "-ec", script) { WorkingDirectory = empty.Path, Environment = pico.Kubectl.Environment }.RunAsync()).Succeeded();
    }

    private async Task RenderAsync(TempFolder folder)
    {
        var version = JsonNode.Parse(await pico.Kubectl.RunAsync("get", "--raw", "/version"))!;
        var kubernetes = $"{version["major"]!.GetValue<string>()}.{version["minor"]!.GetValue<string>().TrimEnd('+')}.0";
        (await Command.RunAsync(new("bash", "bash"), Path.Combine(Source, "render"), folder.Path, kubernetes)).Succeeded();
        foreach (var file in Directory.GetFiles(folder.Path))
        {
            var text = await File.ReadAllTextAsync(file);
            foreach (var (name, image) in new[] { ("pico-server", Images.Server), ("pico-agent", Images.Agent) })
                text = text.Replace($"{name}:{Images.ChartVersion}", image, StringComparison.Ordinal);
            await File.WriteAllTextAsync(file, text);
        }

        foreach (var file in (string[])["namespace.yaml", "kustomization.yaml"])
            File.Copy(Path.Combine(Source, file), folder.File(file));
    }

    private Task<string> KubectlAsync(params string[] arguments) => pico.Kubectl.RunAsync([.. arguments, "--namespace", PicoRelease.Namespace]);
}
