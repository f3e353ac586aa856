using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Pico.Tests.Fixtures.Kubernetes;

namespace Pico.ClusterTests.Charts;

/// <summary>An upgrade that forgets a value that restricts fails. Helm looks the former revision up at an API server in memory.</summary>
public sealed class UpgradeGuardTests
{
    private const string Tokens = "auth.clients.keysSecret=a,auth.clients.jwksEntry=a";
    private const string Balancer = Tokens + ",server.services.proxy.type=LoadBalancer";

    private static readonly Dictionary<string, string[]> KindsByApi = new()
    {
        ["/api/v1"] = ["ConfigMap", "Secret", "Service", "Namespace"],
        ["/apis/apps/v1"] = ["Deployment"],
        ["/apis/networking.k8s.io/v1"] = ["Ingress"],
        ["/apis/admissionregistration.k8s.io/v1"] = ["MutatingWebhookConfiguration"],
    };

    public static TheoryData<string> Names { get; } = [.. RestrictingValues.All.Select(value => value.Name)];

    [Theory]
    [MemberData(nameof(Names))]
    public async Task Upgrade_ThatForgetsARestrictingValue_IsRefused(string name)
    {
        var value = RestrictingValues.All.Single(each => each.Name == name);

        var upgrade = await UpgradeAsync(Helm.Chart, [value.Kept, $"{name}={value.Value}", value.With], [value.Kept]);

        Assert.Contains(value.Loss, LossesOf(upgrade));
    }

    [Fact]
    public void EveryValueAndOption_IsKnownToRestrictOrNot()
    {
        var reference = JsonNode.Parse(File.ReadAllText(Path.Combine(Repository.Root, "docs", "reference.json")))!;
        var restricting = RestrictingValues.All.Select(value => value.Name).ToList();
        var values = reference["chart"]!.AsObject().Select(value => value.Key).ToList();
        var options = reference["verbs"]!["server"]!["options"]!.AsObject().Select(option => option.Key);

        var leaves = values.Where(name => !name.Contains('[', StringComparison.Ordinal) && !values.Exists(other => IsBelow(other, name, ".")));
        var unknown = leaves.Where(name => !IsAmong(name, RestrictingValues.OtherValues))
            .Concat(options.Where(name => !IsAmong(name, RestrictingValues.OtherOptions)).Select(name => $"server.config.{name}"))
            .Where(name => !restricting.Exists(tested => tested == name || IsBelow(tested, name, ".", "[")))
            .ToList();

        Assert.True(unknown.Count == 0, $"Add these to RestrictingValues, and to _protections.tpl if they restrict: {string.Join(", ", unknown)}");

        static bool IsAmong(string name, string[] known) => Array.Exists(known, each => each == name || IsBelow(name, each, "."));

        static bool IsBelow(string name, string parent, params string[] separators) =>
            Array.Exists(separators, separator => name.StartsWith(parent + separator, StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("server.config.proxy.allow-unauthenticated-from={10.0.0.0/8}", Tokens)]
    [InlineData("server.config.proxy.allow-unauthenticated-from={0.0.0.0/0}", "")]
    [InlineData("server.config.proxy.base-domain=example.com", "server.config.proxy.base-domain={example.org,Example.com.}")]
    [InlineData("server.config.own-hosts=pico.example.com", "")]
    [InlineData("auth.serviceAccounts.policy=prefix", "server.config.upstream.auth.unclaimed=prefix")]
    [InlineData(Balancer + ",server.services.proxy.loadBalancerSourceRanges={10.0.0.0/8}", Tokens)]
    [InlineData(Balancer + ",server.services.proxy.externalTrafficPolicy=Local", Balancer)]
    [InlineData("auth.serviceAccounts.policy=prefix", "allowLessProtection=1")]
    public async Task Upgrade_ThatOpensNothing_OrHasTheConsent_Passes(string before, string after) =>
        (await UpgradeAsync(Helm.Chart, [before], [after])).Succeeded();

    [Theory]
    [InlineData(ValueSets.Default)]
    [InlineData(ValueSets.Everything)]
    [InlineData(ValueSets.Namespaced)]
    [InlineData(ValueSets.Workload)]
    [InlineData("eks")]
    public async Task Upgrade_WithTheSameValues_Passes(string values) =>
        (await UpgradeAsync(Helm.Chart, [], [], "--values", ValueSets.File(values))).Succeeded();

    [Fact]
    public async Task Upgrade_FromTheLastRelease_NamesEachForgottenOption()
    {
        const string Values = "auth.serviceAccounts.policy=prefix,server.config.proxy.base-domain=example.com,controller.watchNamespaces={shop}";
        using var folder = new TempFolder();
        var released = await Helm.ExportReleasedAsync(folder);

        (await UpgradeAsync(released, [Values], [Values])).Succeeded();
        Assert.Equal(
            ["auth.serviceAccounts.policy: prefix", "example.com from proxy.base-domain", "controller.watchNamespaces"],
            LossesOf(await UpgradeAsync(released, [Values], [])));
    }

    private static string[] LossesOf(CommandResult upgrade)
    {
        Assert.True(Helm.FindConsent(upgrade) is not null, $"The guard has not refused the upgrade. {upgrade.Error}");
        return Regex.Match(upgrade.Error, @"this upgrade removes (.*?)\. If you did not intend that").Groups[1].Value.Split(", ");
    }

    private static async Task<CommandResult> UpgradeAsync(string formerChart, string[] before, string[] after, params string[] options)
    {
        using var folder = new TempFolder();
        using var api = new FakeApiServer { Intercept = Discover };
        foreach (var installed in Rendering.Parse((await RenderAsync(formerChart, before, options)).Succeeded().Text).Objects)
        {
            if (installed.Kind is "Deployment" or "ConfigMap" or "Service")
                api.Put($"{ApiOf(installed.Kind)}/namespaces/{Helm.Namespace}/{PluralOf(installed.Kind)}/{installed.Name}", installed.Json);
        }

        await using var port = await FakeApiPort.StartAsync(api);
        return await RenderAsync(Helm.Chart, after, [.. options, "--is-upgrade", "--dry-run=server", "--kubeconfig", folder.Write("config", port.KubeConfig)]);
    }

    // Helm 4 would ask for much more of an API server. LostProtectionTests runs both versions on a cluster.
    private static Task<CommandResult> RenderAsync(string chart, string[] values, string[] options) => Helm.RunOlderAsync(
    [
        "template", Helm.Release, chart, "--namespace", Helm.Namespace, "--set=crd.install=false", .. options,
        .. values.Where(value => value.Length > 0).Select(value => $"--set={value}"),
    ]);

    private static HttpResponseMessage? Discover(HttpRequestMessage request)
    {
        if (!KindsByApi.TryGetValue(request.RequestUri!.AbsolutePath, out var kinds))
            return null;
        var resources = kinds.Select(kind => new JsonObject
        {
            ["name"] = PluralOf(kind),
            ["kind"] = kind,
            ["namespaced"] = kind is not ("Namespace" or "MutatingWebhookConfiguration"),
        });
        return FakeApiServer.Json(new() { ["kind"] = "APIResourceList", ["apiVersion"] = "v1", ["resources"] = new JsonArray([.. resources]) });
    }

    private static string ApiOf(string kind) => KindsByApi.Single(api => api.Value.Contains(kind)).Key;

    private static string PluralOf(string kind) => kind == "Ingress" ? "ingresses" : $"{kind.ToLowerInvariant()}s";
}
