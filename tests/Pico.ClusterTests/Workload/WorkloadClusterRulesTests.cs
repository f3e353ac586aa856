using System.Text.Json;
using System.Text.Json.Nodes;
using Pico.ClusterTests.Fixtures;

namespace Pico.ClusterTests.Workload;

/// <summary>Which PicoWorkloadClusters the API server admits, and from whom.</summary>
public sealed class WorkloadClusterRulesTests(PicoRelease pico)
{
    private const string Url = "issuer: a, jwksUrl: 'https://example.com/keys', ";

    [Fact]
    public async Task Resource_WithAMistake_IsRefusedWithTheCause_WhichRepeatsNoSecret()
    {
        var keys = new ClusterKey().Jwks;
        (string Spec, string Message)[] cases =
        [
            ("suspended: true", "exactly one of 'jwks' or 'jwksUrl'"),
            (Url + Jwks(keys), "exactly one of 'jwks' or 'jwksUrl'"),
            (Jwks(""), "must be a JSON Web Key Set"),
            (Jwks("KEYS"), "must be a JSON Web Key Set"),
            (Jwks(keys[..^9]), "must be a JSON Web Key Set"),
            (Jwks("""{"keys": []}"""), "at least one key"),
            (Jwks("""{"keys": [{"kty": "RSA", "kid": "a", "d": "hunter2"}]}"""), "private or symmetric key"),
            (Jwks("""{"keys": [{"kty": "oct", "kid": "a", "k": "hunter2"}]}"""), "private or symmetric key"),
            (Jwks("""{"keys": [{"kty": "RSA"}, {"kty": "RSA", "kid": ""}]}"""), "must have a key ID"),
            ("jwksUrl: 'https://example.com/keys'", "requires 'issuer'"),
            ("issuer: a, jwksUrl: 'http://example.com/keys'", "must be an https:// URL"),
            ("issuer: a, jwksUrl: 'https://ann:hunter2@example.com/keys'", "without a user name or password"),
            (Url + "audience: ''", "spec.audience"),
            (Url + "namespaces: {'shop-*': [a]}", "must be the name of a namespace"),
            (Url + "namespaces: {Shop: [a]}", "must be the name of a namespace"),
            (Url + "namespaces: {shop: ['*-web']}", "spec.namespaces.shop[0]"),
            (Url + "namespaces: {shop: [a, 'store-']}", "spec.namespaces.shop[1]"),
            (Url + "namespaces: {shop: catalog}", "must be of type array"),
        ];
        await pico.EnsureInstalledAsync();

        var refusals = (await ApplyAsync(cases.Select(c => c.Spec))).Error.Split("Error from server")[1..];

        Assert.Equal(cases.Length, refusals.Length);
        Assert.All(cases.Zip(refusals), pair =>
        {
            Assert.Contains(pair.First.Message, pair.Second, StringComparison.Ordinal);
            Assert.DoesNotMatch("hunter2|evaluating rule", pair.Second);
        });
    }

    [Fact]
    public async Task Resource_AtTheEdgeOfEachRule_IsAdmitted()
    {
        await pico.EnsureInstalledAsync();
        var keys = await pico.Kubectl.RunAsync("get", "--raw", "/openid/v1/jwks");
        var parsed = JsonNode.Parse(keys)!;

        (await ApplyAsync([
            Jwks(keys),
            Jwks($"{parsed}\n"),
            Jwks($"\uFEFF{parsed}\n".ReplaceLineEndings("\r\n")),
            Jwks(JsonSerializer.Serialize(new { keys = Enumerable.Repeat(parsed["keys"]![0], 100) })),
            Jwks("""{"keys": [{"kty": "EC", "kid": "d", "key_ops": ["verify"]}], "other": 1}"""),
            Jwks("""{"keys": [{"kty": "RSA", "kid": "a"}, {"kty": "RSA", "kid": ""}]}"""),
            "issuer: a, jwksUrl: 'https://[2001:db8::1]:6443/keys/ann@example.com?a=b'",
            Url + $"namespaces: {{'*': ['*'], none: [], '17': [a, 'a*', 'a-*', {new string('a', 63)}]}}",
        ])).Succeeded();
    }

    [Theory]
    [InlineData("view", "list", true)]
    [InlineData("edit", "create", false)]
    [InlineData("edit", "patch", false)]
    [InlineData("admin", "create", true)]
    public async Task BuiltInRole_MayChangeThem_OnlyIfItIsAdmin(string role, string verb, bool isAllowed)
    {
        await pico.EnsureInstalledAsync();

        var rules = (await pico.Kubectl.Api.FindAsync($"/apis/rbac.authorization.k8s.io/v1/clusterroles/{role}"))!["rules"]!.AsArray();

        Assert.True(Allows("picoendpoints"));
        Assert.Equal(isAllowed, Allows("picoworkloadclusters"));

        bool Allows(string resource) => rules.Any(rule => Has(rule!["resources"], resource) && Has(rule["verbs"], verb));

        static bool Has(JsonNode? list, string item) => list?.AsArray().GetValues<string>().Contains(item) == true;
    }

    private static string Jwks(string text) => $"jwks: {JsonSerializer.Serialize(text)}";

    private Task<CommandResult> ApplyAsync(IEnumerable<string> specs) => pico.Kubectl.TryApplyAsync(
        Kubectl.DryRunNamespace, string.Join("\n---\n", specs.Select((spec, i) => ClusterKey.Resource($"a{i}", spec))), "--dry-run=server");
}
