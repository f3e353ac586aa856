using System.Text.Json;
using k8s.Models;
using Pico.Kubernetes.Endpoints;
using Pico.Kubernetes.Resources;

namespace Pico.Tests.Kubernetes.Endpoints;

/// <summary>The writer lists the status' fields by hand, so these tests take them from the type.</summary>
public sealed class StatusWriterTests
{
    private static readonly object[] Samples =
    [
        1, 1L, "text", DateTimeOffset.UnixEpoch, new ClaimRecord("web", DateTimeOffset.UnixEpoch), new V1Condition[] { new() { Type = "Ready" } },
    ];

    public static TheoryData<string> Fields => [.. typeof(PicoEndpointStatus).GetProperties().Select(property => property.Name)];

    [Theory]
    [MemberData(nameof(Fields))]
    public void Field_ThatAloneChanges_IsWritten(string field)
    {
        var property = typeof(PicoEndpointStatus).GetProperty(field)!;
        var name = JsonNamingPolicy.CamelCase.ConvertName(field);
        var usual = Status();
        var changed = Status();
        Assert.False(StatusWriter.Differs(usual, changed));

        property.SetValue(changed, Samples.Single(property.PropertyType.IsInstanceOfType));

        Assert.True(StatusWriter.Differs(usual, changed));
        Assert.NotNull(StatusWriter.Patch(changed)["status"]![name]);
        // The claim is the one field that a status without it leaves in place.
        var isReset = field != nameof(PicoEndpointStatus.Claim);
        Assert.Equal(isReset, StatusWriter.Differs(changed, usual));
        Assert.Equal(isReset, StatusWriter.Patch(usual)["status"]!.AsObject().ContainsKey(name));
    }

    [Fact]
    public void Claim_NeedsAnUnchangedResource_UnlessItIsTheFirst()
    {
        var claim = new ClaimRecord("web", DateTimeOffset.UnixEpoch);
        var endpoint = new PicoEndpoint { Metadata = { ResourceVersion = "7" } };
        Assert.Null(StatusWriter.Patch(claim, endpoint)["metadata"]);

        endpoint.Status = new() { Claim = claim with { EndpointId = "old" } };
        Assert.Equal("7", (string?)StatusWriter.Patch(claim, endpoint)["metadata"]!["resourceVersion"]);
    }

    private static PicoEndpointStatus Status() => StatusWriter.Write(
        new() { Metadata = { Generation = 2 } }, new(true, "", ""), new(true, "", ""), new("", "", 0, 0), "", DateTimeOffset.UnixEpoch);
}
