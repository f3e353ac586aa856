using System.Net.WebSockets;
using System.Text.Json.Nodes;
using Pico.Server.Auth.Issuers;
using Pico.Server.Hosting;
using Pico.Tests.Fixtures.Cli;

namespace Pico.Tests.Cli.Status;

/// <summary>Compares what the status says of a cluster with what happens to its agent.</summary>
public sealed class SuspendedClusterTests : IDisposable
{
    private readonly TempFolder _folder = new();
    private readonly ClusterSigner _key = new();

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData("suspended", false, "suspended", "^ $")]
    [InlineData("suspended mistake", false, "suspended", "^ The resource is invalid")]
    [InlineData("suspended newer-rival", false, "suspended", "^ PicoWorkloadCluster rival has the same key")]
    [InlineData("suspended older-rival", true, "invalid", "^The suspension has no effect. PicoWorkloadCluster rival has the same key")]
    [InlineData("suspended older-rival rival-suspended", false, "suspended", "^ PicoWorkloadCluster rival has the same key")]
    [InlineData("suspended older-rival mistake", true, "invalid", "^The suspension does not cover all keys. PicoWorkloadCluster rival .* is invalid")]
    [InlineData("suspended older-rival second-key", true, "invalid", "^The suspension does not cover all keys. PicoWorkloadCluster rival")]
    [InlineData("suspended issuer-rival", true, "invalid", "^The suspension has no effect. The issuer 'rival' has the same key")]
    [InlineData("suspended issuer-rival older-rival rival-suspended", false, "suspended", "^ The issuer 'rival' has the same key")]
    [InlineData("suspended namesake", false, "suspended", "only this resource's 'suspended' field applies")]
    [InlineData("suspended issuer-rival namesake", true, "invalid", "^The suspension has no effect. The issuer 'rival' .* has this name")]
    [InlineData("suspended local-namesake", true, "invalid", "^The suspension has no effect. An issuer in the servers' options has this name")]
    [InlineData("suspended open-port", true, "invalid", "^The suspension has no effect. The upstream port requires no token")]
    [InlineData("mistake", true, "invalid", "^The resource is invalid")]
    [InlineData("older-rival", true, "invalid", "^PicoWorkloadCluster rival has the same key and takes precedence")]
    [InlineData("older-rival mistake", true, "invalid", "^The resource is invalid.* PicoWorkloadCluster rival has the same key")]
    [InlineData("newer-rival", true, "connected", "^ PicoWorkloadCluster rival has the same key. This cluster takes precedence")]
    [InlineData("namesake", true, "connected", "^ An issuer in auth.issuers has this name")]
    public async Task Cluster_IsCalledSuspended_OnlyIfItsAgentIsRejected(string situation, bool isAdmitted, string state, string reasonAndWarning)
    {
        var facts = situation.Split(' ');
        await using var scene = new ClusterScene(options => Configure(options, facts));
        if (facts.Contains("older-rival"))
            scene.Apply("rival", spec => (spec["jwks"], spec["suspended"]) = (_key.Jwks, facts.Contains("rival-suspended")));
        scene.Apply("store", spec => Change(spec, facts));
        if (facts.Contains("newer-rival"))
            scene.Apply("rival", spec => spec["jwks"] = _key.Jwks);
        await scene.AddServersAsync(1);
        await scene.StatusAsync("store", status => status.State == state || state == "connected");

        var refusal = await Record.ExceptionAsync(() => scene.ConnectWithAsync(_key.Sign(PacedClock.Shared.GetUtcNow())));

        Assert.Equal(isAdmitted ? null : typeof(WebSocketException), refusal?.GetType());
        var status = await scene.StatusAsync("store", status => status.State == state);
        Assert.Matches(reasonAndWarning, $"{status.Reason} {status.Warning}");
        Assert.Equal(state == "invalid", status.IsProblem);
        Assert.Contains($"{state} store 1", await scene.Server.SeriesAsync("pico_workload_cluster_state"));
        await scene.Server.ShowsAsync("clusters", $@"\nstore +{state} ");
    }

    private void Change(JsonObject spec, string[] facts)
    {
        spec["jwks"] = facts.Contains("second-key") ? ClusterSigner.SetOf(new ClusterSigner().CreateJwk(), _key.CreateJwk()) : _key.Jwks;
        spec["suspended"] = facts.Contains("suspended");
        if (facts.Contains("mistake"))
            spec["namespaces"]!["other"] = new JsonArray("not an ID");
    }

    private void Configure(ServerOptions options, string[] facts)
    {
        List<IssuerOptions> issuers = [];
        if (facts.Contains("issuer-rival"))
            issuers.Add(Issuer("rival"));
        if (facts.Contains("namesake") || facts.Contains("local-namesake"))
            issuers.Add(Issuer("store", isLocal: facts.Contains("local-namesake")));
        options.Upstream.Issuers = issuers;
        if (facts.Contains("open-port"))
            options.Upstream.Auth.Secret = "";
    }

    private IssuerOptions Issuer(string name, bool isLocal = false) => new()
    {
        Name = name,
        IsLocal = isLocal,
        Namespaces = isLocal ? [] : new Dictionary<string, IReadOnlyList<string>> { ["shop"] = ["catalog"] },
        Tokens = { JwksFile = _folder.Write(name, _key.Jwks) },
    };
}
