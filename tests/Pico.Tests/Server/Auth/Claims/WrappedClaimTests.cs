using System.Text.Json;
using System.Text.Json.Nodes;
using Pico.Server.Auth.Claims;

namespace Pico.Tests.Server.Auth.Claims;

/// <summary>Claims to which an issuer has added a prefix or a wrapper.</summary>
public sealed class WrappedClaimTests
{
    private static readonly string[] Ids = ["shop", "bank", "team-a", "team-a-db", "team-b-db"];
    private static readonly string[] Patterns = [.. Ids, "team-*", "team-a-*", "*"];

    [Theory]
    [InlineData("{'custom:pico.endpoints': 'shop'}", "shop")]
    [InlineData("{'extn.pico_endpoints': ['shop']}", "shop")]
    [InlineData("{'extension_pico_endpoints': 'shop'}", "shop")]
    [InlineData("{'https://example.com/pico/endpoints': ['shop']}", "shop")]
    [InlineData("{'https://pico.example.com/pico': {'endpoints': ['shop']}}", "shop")]
    [InlineData("{'ext': {'pico': {'endpoints': ['shop']}}}", "shop")]
    [InlineData("{'app_metadata': {'pico': {'endpoints': ['shop']}}}", "shop")]
    [InlineData("{'customPicoEndpoint': 'shop'}", "shop")]
    [InlineData("{'pico': {'maxStreams': 1}, 'custom:pico.endpoints': 'shop, team-*'}", "shop, team-*")]
    [InlineData(@"{'ext': {'\ud83d': 1, 'name': '\ud83d', 'pico_endpoints': 'shop'}}", "shop")]
    [InlineData("{'custom:pico.endpoints': ''}", "no endpoint")]
    [InlineData("{'custom:pico.endpoints': '[shop'}", "no endpoint")]
    [InlineData("{'custom:pico.endpoints': 'shop;bank'}", "no endpoint")]
    [InlineData("{'custom:pico.endpoints': [null]}", "no endpoint")]
    [InlineData("{'custom:pico.endpoints': [{'id': 'shop'}]}", "no endpoint")]
    [InlineData("{'custom:pico.endpoints': [true]}", "no endpoint")]
    [InlineData("{'custom:pico.endpoints': '{}'}", "no endpoint")]
    [InlineData("{'pico-endpoints': true}", "no endpoint")]
    [InlineData("{'pico_endpoints': {'roles': ['user']}}", "no endpoint")]
    [InlineData("{'resource_access': {'pico-endpoints': {'pico': {'endpoints': ['shop']}}}}", "shop")]
    public void Claim_WithAPrefixOrWrapper_Restricts_AndOpensNoPrivateEndpoint(string claims, string permits)
    {
        var reading = Read(claims);

        Assert.Equal(permits, reading.Endpoints.ToString());
        Assert.False(reading.Endpoints.Name("shop"));
        Assert.Single(reading.Warnings);
    }

    [Fact]
    public void Limits_WithAPrefixOrWrapper_Apply()
    {
        var reading = Read("{'custom:pico.maxStreams': '5', 'extn.pico_rate_limit': ['7'], 'ext': {'pico': {'cutOff': true}}}");

        Assert.Equal(5, reading.MaxStreams);
        Assert.Equal(7, reading.RateLimit);
        Assert.True(reading.CutsOff);
    }

    [Theory]
    [InlineData("{'picture': 'https://example.com/pico/endpoints'}")]
    [InlineData("{'topico': {'endpoints': ['shop']}, 'custom:topico_endpoints': 'shop', 'TÓPICO_ENDPOINTS': 'shop'}")]
    [InlineData("{'custom:picolo_endpoints': 'shop'}")]
    [InlineData("{'grafana': {'endpoints': ['shop']}, 'custom:endpoints': 'shop', 'https://example.com/vpn/endpoints': ['shop']}")]
    [InlineData("{'aud': ['pico'], 'resource_access': {'pico': {'roles': ['user']}}}")]
    [InlineData("{'azp': 'pico', 'kubernetes.io': {'namespace': 'pico', 'pod': {'name': 'pico-endpoints'}}}")]
    [InlineData("{'_claim_sources': {'src1': {'endpoint': 'https://example.com'}}}")]
    [InlineData(@"{'name': '{Ann', 'profile': {'name': 'Ann \ud83d'}}")]
    public void Claim_ThatIsUnrelated_ChangesNothing(string claims)
    {
        var reading = Read(claims);

        Assert.Same(EndpointPatterns.All, reading.Endpoints);
        Assert.Empty(reading.Warnings);
    }

    [Theory]
    [InlineData("{'custom:pico_endpoint_ids': 'shop'}")]
    [InlineData("{'custom:pico': 'shop'}")]
    [InlineData("{'ext': {'pico': {'endponts': ['shop']}}}")]
    [InlineData("{'https://pico.example.com/endpoints': ['shop']}")]
    [InlineData("{'app_metadata': {'pico_endpoint': 'wss://agents.example.com'}}")]
    [InlineData("{'resource_access': {'pico-endpoints': {'roles': ['user']}}}")]
    [InlineData("{'urn:example:roles': {'pico_endpoints': {'1234': 'example.com'}}}")]
    [InlineData("{'features': {'picoendpoints': true}}")]
    [InlineData("{'custom:pico.endpoints': false}")]
    public void Claim_ThatOnlyResemblesTheEndpoints_PermitsNone(string claims)
    {
        var reading = Read(claims);

        Assert.Same(EndpointPatterns.None, reading.Endpoints);
        Assert.Contains("is unknown", reading.Warnings[0], StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Claim_InAnyWrapping_NeverWidensAToken_AndYieldsToTheExactClaim(bool requiresEndpoints)
    {
        var random = TestSeed.CreateRandom();
        for (var round = 0; round < 3000; round++)
        {
            var own = JsonSerializer.Serialize(AnyList(random));
            var exact = $$"""
                "pico": {"endpoints": {{own}} }
                """;
            var others = Pick(random, exact, $"\"pico_endpoints\": {own}", "\"pico\": {}", "\"sub\": \"ann\"");
            var meant = AnyList(random);
            var isValid = random.Next(5) > 0;
            var value = isValid ? Encode(meant, random) : JsonNode.Parse(Pick(random, "7", "[true]", "[{}]", "[\"*\", 7]", "\"**\"", "\"[*\""))!;
            var wrapped = Wrap(value, random).ToJsonString()[1..^1];
            var claims = "{" + Pick(random, $"{others}, {wrapped}", $"{wrapped}, {others}") + "}";

            var before = Read("{" + others + "}", requiresEndpoints).Endpoints;
            var after = Read(claims, requiresEndpoints).Endpoints;

            Assert.True(EndpointPatterns.TryParse(isValid ? meant : [], out var listed, out _));
            foreach (var id in Ids)
            {
                var isPermitted = before.Permit(id) && (others == exact || listed.Permit(id));
                Assert.True(after.Permit(id) == isPermitted, $"wrong access to {id}: {claims}");
                Assert.True(after.Name(id) == before.Name(id), $"wrong access to the private endpoint {id}: {claims}");
            }
        }
    }

    private static JsonNode Encode(string[] list, Random random) => random.Next(4) switch
    {
        0 => JsonSerializer.SerializeToNode(list)!,
        1 => JsonValue.Create(JsonSerializer.Serialize(list)),
        2 => JsonValue.Create(string.Join(Pick(random, ",", " ", ", "), list)),
        _ => new JsonArray(JsonValue.Create(string.Join(',', list))),
    };

    private static JsonObject Wrap(JsonNode value, Random random)
    {
        var wrappers = random.Next(3);
        var prefix = Pick(random, "custom:", "extn.", "extension_0a1b_", "https://example.com/", "urn:acme:", "x-", wrappers > 0 ? "" : "my ");
        var container = prefix + Pick(random, "pico", "Pico", "PICO");
        var name = Pick(random, "endpoints", "Endpoints", "ENDPOINTS");
        var claim = random.Next(2) == 0
            ? new JsonObject { [container + Pick(random, ".", "_", "-", "/", ":", "") + name] = value }
            : Nest(container, new JsonObject { [name] = value }, random);
        for (var level = 0; level < wrappers; level++)
            claim = Nest(Pick(random, "ext", "app_metadata", "https://pico.example.com/claims"), claim, random);
        return claim;
    }

    private static JsonObject Nest(string name, JsonObject inner, Random random) => random.Next(3) switch
    {
        0 => new() { [name] = inner },
        1 => new() { [name] = inner.ToJsonString() },
        _ => new() { [name] = new JsonArray(new JsonObject(), inner) },
    };

    private static string[] AnyList(Random random) => random.GetItems(Patterns, random.Next(4));

    private static string Pick(Random random, params string[] items) => items[random.Next(items.Length)];

    private static ClaimReading Read(string claims, bool requiresEndpoints = false) =>
        ClaimReader.Read(JsonElement.Parse(claims.Replace('\'', '"')), requiresEndpoints);
}
