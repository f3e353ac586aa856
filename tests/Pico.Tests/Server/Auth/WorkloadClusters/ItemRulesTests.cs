using Pico.Server.Auth.Issuers;
using Pico.Tests.Fixtures.Server;

namespace Pico.Tests.Server.Auth.WorkloadClusters;

/// <summary>Which items are valid, and what the resource reports of the others.</summary>
public sealed class ItemRulesTests : IAsyncDisposable
{
    private const string Web = "{name: web, namespace: shop}";

    private readonly GateScene _scene = new();
    private readonly ClusterSigner _signer = new();

    public ValueTask DisposeAsync() => _scene.DisposeAsync();

    [Theory]
    [InlineData("{name: db}", "{}", "spec.endpoints[0].namespace is missing")]
    [InlineData("{name: db, namespace: \"*\"}", "{}", "expected the name of one namespace")]
    [InlineData("{name: DB, namespace: shop}", "{}", "expected lowercase letters and digits")]
    [InlineData("{name: db, namespace: shop, port: 5432}", "{}", "spec.endpoints[0].port is unknown")]
    [InlineData("{name: db, namespace: shop, public: maybe}", "{}", "expected true or false")]
    [InlineData("{name: db, namespace: shop, clients: [sync]}", "{}", "expected NAMESPACE/SERVICEACCOUNT")]
    [InlineData("{name: db, namespace: shop}, {name: db, namespace: shop, public: true}", "{}", "is a duplicate")]
    [InlineData("{name: db, namespace: shop}", "{shop: [\"store-17-d*\"]}", "also permits store-17-db to the namespace shop")]
    [InlineData("{name: db, namespace: shop}", "{\"*\": [STORE-17-DB]}", "also permits store-17-db to the namespace shop")]
    public async Task InvalidItem_IsNamed_ClosesItsId_AndTheRestApplies(string item, string rules, string message)
    {
        await ApplyAsync("store-17", $"endpoints: [{item}, {Web}]\nnamespaces: {rules}");

        var fault = _scene["store-17"].Fault!.Message;
        Assert.Contains(message, fault, StringComparison.Ordinal);
        Assert.Contains("the item 'db'", fault, StringComparison.Ordinal);
        Assert.True(_scene.Store.FindItem("store-17-db") is { IsClosed: true, Clients: [] });
        Assert.False(_scene.Store.FindItem("store-17-web")!.IsClosed);
        Assert.True((await _scene.VerifyAsync(_signer)).Token!.Endpoints.Name("store-17-web"));
    }

    [Theory]
    [InlineData("{name: db, namespace: shop, public: true}", "{shop: [\"*\"]}")]
    [InlineData("{name: db, namespace: shop}", "{other: [\"*\"], shop: [store-17-dbx, \"store-17-db-*\"]}")]
    [InlineData("{name: db, namespace: shop}", "{\"*\": [\"*\"], shop: []}")]
    public async Task Item_BesideRulesThatCannotMakeItPublic_IsValid(string item, string rules)
    {
        await ApplyAsync("store-17", $"endpoints: [{item}]\nnamespaces: {rules}");

        Assert.Null(_scene["store-17"].Fault);
        Assert.False(_scene.Store.FindItem("Store-17-DB")!.IsClosed);
        Assert.Null(_scene.Store.FindItem("store-17-d") ?? _scene.Store.FindItem("store-17") ?? _scene.Store.FindItem("-db"));
    }

    [Theory]
    [InlineData("store", 59, false)]
    [InlineData("store", 60, true)]
    [InlineData("store.", 10, true)]
    public async Task Item_WhoseIdIsTooLongOrHasADot_IsInvalid(string start, int length, bool isInvalid)
    {
        var name = start.PadRight(length, 's');

        await ApplyAsync(name, $"endpoints: [{Web}]");

        Assert.Equal(isInvalid, _scene[name].Fault?.Message.Contains("has an invalid endpoint ID", StringComparison.Ordinal) ?? false);
    }

    [Theory]
    [InlineData(Web, false, true)]
    [InlineData("{name: web, namespace: shop, public: true, port: 80}", false, true)]
    [InlineData("{name: web, namespace: shop, public: true}", true, true)]
    [InlineData("{name: web, namespace: shop, public: true}", false, null)]
    public async Task Resource_ThatWaitsForAnIssuersName_ClosesItsItems_ButLeavesPublicOnesToTheIssuer(string item, bool isSuspended, bool? isClosed)
    {
        await ApplyAsync("store-17", $"endpoints: [{item}]\nsuspended: {(isSuspended ? "true" : "false")}", _scene.Issuer("store-17", _signer.Jwks));

        Assert.Equal(isClosed, _scene.Store.FindItem("store-17-web")?.IsClosed);
        var mentionsPrivateItems = _scene["store-17"].Waiting!.Message.Contains("private items in spec.endpoints are offline", StringComparison.Ordinal);
        Assert.Equal(isClosed == true && !isSuspended, mentionsPrivateItems);
    }

    private async Task ApplyAsync(string name, string spec, params IssuerOptions[] issuers)
    {
        await _scene.StartAsync(issuers);
        _scene.Clusters.Apply(name, ItemScene.SpecOf(spec, _signer.Jwks));
    }
}
