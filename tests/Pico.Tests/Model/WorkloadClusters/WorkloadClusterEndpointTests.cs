using System.Text.Json;
using System.Text.Json.Nodes;
using Pico.Model.WorkloadClusters;

namespace Pico.Tests.Model.WorkloadClusters;

/// <summary>Reading the items of <c>spec.endpoints</c>.</summary>
public sealed class WorkloadClusterEndpointTests
{
    [Fact]
    public void Items_OfAnyShape_NeverThrow_AndAreValidOnlyWithoutAProblem()
    {
        var random = TestSeed.CreateRandom();
        string[] fields = ["name", "namespace", "clients", "public", "port"];
        string[] values = ["\"db\"", "\"shop\"", "\"A-b\"", "\"\"", "7", "true", "null", "[]", "[\"jobs/sync\"]", "[1, \"x\"]", "{}"];
        for (var round = 0; round < 2000; round++)
        {
            var item = new JsonObject { ["name"] = "db", ["namespace"] = "shop" };
            foreach (var field in random.GetItems(fields, random.Next(3)))
                item[field] = JsonNode.Parse(values[random.Next(values.Length)]);
            var written = random.Next(10) == 0 ? JsonNode.Parse(values[random.Next(values.Length)]) : item;

            var spec = WorkloadClusterSpec.Read(JsonSerializer.SerializeToElement(new { jwks = "{}", endpoints = new[] { written } }));

            Assert.True((spec.Problems.Count == 0) == (spec.Endpoints is [{ IsValid: true }]), $"{written}");
            Assert.False(spec.IsClosed);
        }
    }
}
