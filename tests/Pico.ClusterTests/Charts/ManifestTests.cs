using System.Text.RegularExpressions;

namespace Pico.ClusterTests.Charts;

/// <summary>The files in <c>manifests/</c> are the chart's, and whole.</summary>
public sealed partial class ManifestTests
{
    private static readonly string Folder = Path.Combine(Repository.Root, "manifests");

    [Fact]
    public async Task Manifests_AreWhatTheChartGives()
    {
        (await Helm.RunAsync("version")).Succeeded();
        var rendered = Directory.CreateTempSubdirectory("pico-manifests-");
        try
        {
            (await Command.RunAsync(new("bash", "bash"), Path.Combine(Folder, "render"), rendered.FullName)).Succeeded();
            Assert.All(rendered.GetFiles(), file => Assert.True(
                Objects(file.FullName).SequenceEqual(Objects(Path.Combine(Folder, file.Name))), $"manifests/{file.Name} is not in step with the chart: run `make manifests`."));
            Assert.Equal(6, rendered.GetFiles().Length);
        }
        finally
        {
            rendered.Delete(recursive: true);
        }
    }

    [Fact]
    public async Task GeneratedCrds_AreWhatTheirSourcesGive()
    {
        (await Helm.RunAsync("version")).Succeeded();
        using var folder = new TempFolder();

        (await Command.RunAsync(new("bash", "bash"), Path.Combine(Folder, "render-crds"), folder.File("crds.yaml"))).Succeeded();

        Assert.True(
            Objects(folder.File("crds.yaml")).SequenceEqual(Objects(Path.Combine(Helm.Chart, "files", "generated-crds.yaml"))),
            "charts/pico/files/generated-crds.yaml is not in step with its sources: run `make manifests`.");
    }

    /// <summary>The policy is applied for a release with <c>crd.install: false</c>, and Helm adopts no object that it has not made.</summary>
    [Fact]
    public async Task PolicyBesideTheCrds_HasNoNameOfARelease()
    {
        var applied = Rendering.Parse(await File.ReadAllTextAsync(Path.Combine(Folder, "access-policy.yaml")));
        var release = await Helm.RenderAsync(ValueSets.Default, "1.34.0");

        var (policy, binding) = (applied.Of("ValidatingAdmissionPolicy").Single(), applied.Of("ValidatingAdmissionPolicyBinding").Single());
        Assert.Equal(policy.Name, (string?)binding.Spec["policyName"]);
        Assert.DoesNotContain(release.Objects, o => o.Name == policy.Name || o.Name == binding.Name);
    }

    [Fact]
    public void Manifests_SayNothingOfHelm_AndHoldNoSecret() => Assert.All(Files("*.yaml"), file =>
    {
        var text = File.ReadAllText(file).Replace("helm.sh/resource-policy: keep", "", StringComparison.Ordinal);
        Assert.DoesNotContain("helm", text, StringComparison.OrdinalIgnoreCase);
        Assert.DoesNotContain(Rendering.Parse(text).Objects, o => o.Json["kind"] is { } kind && (string?)kind == "Secret");
    });

    /// <summary>All objects are applied, but for the clean-up, which is for the end.</summary>
    [Fact]
    public void Kustomization_NamesEveryFile()
    {
        var named = Resource().Matches(File.ReadAllText(Path.Combine(Folder, "kustomization.yaml"))).Select(m => m.Groups[1].Value);
        Assert.Equal(Files("*.yaml").Select(Path.GetFileName).Except(["kustomization.yaml", "cleanup.yaml"]).Order(), named.Order());
    }

    [Fact]
    public void Secrets_ThatPodsMount_AreMadeByTheController()
    {
        var controller = File.ReadAllText(Path.Combine(Folder, "controller.yaml"));
        var needed = Files("*.yaml").Where(f => !f.EndsWith("kustomization.yaml", StringComparison.Ordinal)).SelectMany(f => Rendering.Parse(File.ReadAllText(f)).Pods())
            .SelectMany(p => p.Spec["volumes"]?.AsArray() ?? []).Select(v => (string?)v!["secret"]?["secretName"]).OfType<string>().Distinct().ToArray();

        Assert.Equal(["pico-gossip"], needed);
        Assert.All(needed, name => Assert.Contains($"--gossip-key.secret-name={name}\n", controller, StringComparison.Ordinal));
    }

    private static IEnumerable<string> Files(string pattern) => Directory.GetFiles(Folder, pattern);

    private static IEnumerable<string> Objects(string file) => Rendering.Parse(File.ReadAllText(file)).Objects.Select(o => o.Json.ToJsonString()).Order(StringComparer.Ordinal);

    [GeneratedRegex(@"^  - (\S+)$", RegexOptions.Multiline)]
    private static partial Regex Resource();
}
