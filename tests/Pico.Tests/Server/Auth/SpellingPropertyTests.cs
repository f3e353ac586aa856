using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Pico.Core.Customers;
using Pico.Core.Files;
using Pico.Model.Customers;
using Pico.Server.Auth.Claims;
using Pico.Server.Auth.Revocation;

namespace Pico.Tests.Server.Auth;

/// <summary>
/// Changes the spelling of a restricting token or list at random. The result is as narrow as the original, or it is reported.
/// It never admits whom 0.3.0 refused. <see cref="Released"/> has the rules of that version.
/// </summary>
public sealed class SpellingPropertyTests
{
    private static readonly string[] Ids = ["shop", "bank", "team-a", "team-a-db", "team-b-db"];
    private static readonly string[] Patterns = [.. Ids, "team-*", "team-a-*", "*"];
    private static readonly string[] Subjects = ["job-42", "ann@example.com", "ticket #4711", "büro-7", "Ann Smith", "auth0|17", "zoë+1", "CN=Ann, O=Corp"];

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Token_InAnySpelling_IsAsNarrowOrReported_AndGainsNothingByTheUpgrade(bool requiresEndpoints)
    {
        var random = TestSeed.CreateRandom();
        for (var round = 0; round < 3000; round++)
        {
            var (maxStreams, rateLimit) = (random.Next(1, 9), random.Next(1, 9));
            var pico = new JsonObject { ["endpoints"] = AnyList(random), ["maxStreams"] = maxStreams, ["rateLimit"] = rateLimit, ["cutOff"] = true };
            var original = ClaimReader.Read(JsonElement.Parse($$"""{"exp": 9, "pico": {{pico.ToJsonString()}}}"""), requiresEndpoints);
            var (json, isPlain) = Respell(pico, random);
            var claims = JsonElement.Parse(json);

            var (now, before) = (ClaimReader.Read(claims, requiresEndpoints), Released.Read(claims, requiresEndpoints));

            Assert.True(now.Refusal is null == before is not null, $"accepted by only one version: {json}");
            if (before is null)
                continue;
            Assert.True(IsWithin(now, before), $"wider than in 0.3.0: {json}");
            Assert.True(IsWithin(now, original) || (!isPlain && now.Warnings.Count > 0), $"wider than {pico.ToJsonString()}: {json}");
            if (isPlain && !requiresEndpoints)
                Assert.True(Array.TrueForAll(Ids, id => now.Endpoints.Permit(id) == original.Endpoints.Permit(id)), $"narrower than it was meant: {json}");
        }
    }

    [Fact]
    public void List_InAnySpelling_RevokesOrReports_AndKeepsTheNamesAndTheDigestOfTheRelease()
    {
        var random = TestSeed.CreateRandom();
        var hash = CustomerSecret.Hash("mentioned");
        for (var round = 0; round < 1500; round++)
        {
            var subject = Pick(random, [.. Subjects, CustomerSecret.Fingerprint(CustomerSecret.Hash("leaked"))[7..]]);
            var (line, isPlain) = Respell(subject, random);
            var comment = Pick(random, ["", "", " # left in May", $"\t# not sha256:{hash}"]);
            var end = Pick(random, ["\n", "\r\n"]);
            var (first, second) = (Pick(random, [Encoding.UTF8, Encoding.UTF8, Encoding.Unicode, Encoding.BigEndianUnicode]), AnyEncoding(random));
            if (second is null || first == Encoding.BigEndianUnicode) // no shell appends to such a file in another encoding
                second = first;
            byte[] bytes =
            [
                .. first.Preamble, .. first.GetBytes($"# kept{end}other{end}"),
                .. random.Next(2) == 0 ? second.GetPreamble() : [], .. second.GetBytes(line + comment + end),
            ];
            var text = InputFile.Decode(bytes);

            var entries = RevokedReader.Read(text).ToArray();

            var (names, shown) = (entries.SelectMany(entry => entry.Names).ToHashSet(), $"{line + comment} in {second.WebName} after {first.WebName}");
            var meant = RevokedLine.Read(subject).Names[^1];
            var isReported = entries.Any(entry => entry.Doubt is not null || entry.Words.Contains(subject, StringComparer.OrdinalIgnoreCase));
            Assert.True(names.Contains(meant) || (isReported && !(isPlain && first == second)), $"neither revoked nor reported: {shown}");
            Assert.True(first != second || !entries.Any(entry => entry.IsUndecodable), $"a false alarm: {shown}");
            Assert.True(names.IsSupersetOf(Released.ReadList(text)), $"revokes less than 0.3.0: {shown}");
            Assert.Equal(ListDigest.Of(Released.ReadList(text)), ListDigest.Of(entries.SelectMany(entry => entry.DigestNames).Distinct()));
            Assert.False(names.Contains(CustomerSecret.Fingerprint(hash)) || names.Contains("kept"), $"a comment revokes: {shown}");
        }
    }

    private static bool IsWithin(ClaimReading one, ClaimReading other) =>
        Array.TrueForAll(Ids, id => (!one.Endpoints.Permit(id) || other.Endpoints.Permit(id)) && (!one.Endpoints.Name(id) || other.Endpoints.Name(id)))
        && (other.MaxStreams is null || one.MaxStreams <= other.MaxStreams)
        && (other.RateLimit is null || one.RateLimit <= other.RateLimit)
        && (one.CutsOff || !other.CutsOff);

    // Text, since JSON may have a key twice. IsPlain is false if a slip has made the meaning unclear.
    private static (string Json, bool IsPlain) Respell(JsonObject pico, Random random)
    {
        var isPlain = true;
        List<string> members = ["\"exp\": 9"];
        foreach (var (claim, meant) in pico)
        {
            var container = Pick(random, ["pico", "pico", "pico", "Pico", "PICO", "piko", "Piko"]);
            var words = string.Concat(claim.Select(c => char.IsUpper(c) ? $" {c}" : $"{c}")).ToLowerInvariant();
            var capitalized = char.ToUpperInvariant(claim[0]) + claim[1..];
            var name = Pick(random, [claim, claim, capitalized, claim.ToUpperInvariant(), words.Replace(' ', '_'), words.Replace(' ', '-')]);
            var value = meant!.ToJsonString();
            if (meant is JsonArray { Count: 1 } one && random.Next(3) == 0)
                (name, value) = ("endpoint", one[0]!.ToJsonString());
            switch (random.Next(24))
            {
                case 0:
                    (name, isPlain) = (name.Remove(random.Next(name.Length), 1), false);
                    break;
                case 1:
                    (name, value, isPlain) = (name + "_", Pick(random, ["null", "0", "-1", "[]", "{}", "\"\"", "\"a b\"", "[7]", $"[{value}]"]), false);
                    break;
                case 2:
                    (value, isPlain) = (JsonSerializer.Serialize(value), false);
                    break;
                case 3:
                    (container, isPlain) = ("", false);
                    break;
                case 4:
                    members.Add($$"""
                        "{{container}}.endpoints": {{AnyList(random).ToJsonString()}}
                        """);
                    isPlain = false;
                    break;
            }

            members.Add(container.Length == 0 ? $"\"{name}\": {value}"
                : random.Next(4) == 0 ? $"\"{container}{Pick(random, [".", ".", "_", "-"])}{name}\": {value}"
                : $"\"{container}\": {{\"{name}\": {value}}}");
        }

        return ("{" + string.Join(", ", members.OrderBy(_ => random.Next())) + "}", isPlain);
    }

    private static (string Line, bool IsPlain) Respell(string subject, Random random)
    {
        var isPlain = random.Next(4) > 0;
        string[] slips = subject.Contains(' ', StringComparison.Ordinal) ? [] : [$"{subject}.", $"sub: {subject}", $"{subject}#c", $"a;{subject}"];
        var item = isPlain ? subject : Pick(random, [subject.ToUpperInvariant(), .. slips]);
        item = Pick(random, [item, item, $"\"{item}\"", $"'{item}'", $"“{item}”", JsonSerializer.Serialize(item)]);
        return (Pick(random, ["", "", "  ", "- ", "  -\t"]) + item + Pick(random, ["", "", ",", " "]), isPlain);
    }

    private static Encoding? AnyEncoding(Random random) => Pick(random, [null, null, null, null, Encoding.UTF8, Encoding.Unicode, Encoding.Latin1]);

    private static JsonArray AnyList(Random random) => [.. random.GetItems(Patterns, random.Next(1, 4)).Select(pattern => (JsonNode)pattern)];

    private static T Pick<T>(Random random, T[] items) => items[random.Next(items.Length)];

    // Do not change these rules with the product: they are what users of that version have.
    private static class Released
    {
        // Null if the token is refused.
        public static ClaimReading? Read(JsonElement claims, bool requiresEndpoints)
        {
            var endpoints = requiresEndpoints ? EndpointPatterns.None : EndpointPatterns.All;
            if (!claims.TryGetProperty("pico", out var pico))
                return new() { Endpoints = endpoints };
            if (pico.ValueKind != JsonValueKind.Object)
                return null;
            if (pico.TryGetProperty("endpoints", out var list)
                && (list.ValueKind != JsonValueKind.Array || list.EnumerateArray().Any(item => item.ValueKind != JsonValueKind.String)
                    || !EndpointPatterns.TryParse([.. list.EnumerateArray().Select(item => item.GetString()!)], out endpoints, out _)))
            {
                return null;
            }

            var (maxStreams, rateLimit) = (Limit("maxStreams"), Limit("rateLimit"));
            var isCutOffWrong = pico.TryGetProperty("cutOff", out var cutOff) && cutOff.ValueKind is not (JsonValueKind.True or JsonValueKind.False);
            return maxStreams <= 0 || rateLimit <= 0 || isCutOffWrong
                ? null
                : new() { Endpoints = endpoints, MaxStreams = maxStreams, RateLimit = rateLimit, CutsOff = cutOff.ValueKind == JsonValueKind.True };

            int? Limit(string name) =>
                !pico.TryGetProperty(name, out var claim) ? null : claim.ValueKind == JsonValueKind.Number && claim.TryGetInt32(out var limit) ? limit : 0;
        }

        public static HashSet<string> ReadList(string list) =>
        [
            .. from line in list.ReplaceLineEndings("\n").Split('\n')
               let text = $" {line.Replace('\t', ' ')}".Split(" #")[0].Trim()
               where text.Length > 0
               from name in RevokedLine.Read(text).Names
               select name,
        ];
    }
}
