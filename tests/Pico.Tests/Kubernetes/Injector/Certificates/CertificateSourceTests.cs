using System.Text;
using System.Text.Json.Nodes;
using Microsoft.Extensions.Logging.Abstractions;
using Pico.Kubernetes.Injector.Certificates;
using Pico.Tests.Fixtures.Kubernetes;

namespace Pico.Tests.Kubernetes.Injector.Certificates;

/// <summary>The controller's own certificate while an upgrade changes the certificate's source.</summary>
public sealed class CertificateSourceTests : IDisposable
{
    private const string Configuration = "/apis/admissionregistration.k8s.io/v1/mutatingwebhookconfigurations/pico-injector";
    private const string Secret = "/api/v1/namespaces/pico/secrets/pico-webhook-certificate";

    private readonly FakeApiServer _api = new();
    private readonly TestClock _clock = new(PacedClock.Shared.GetUtcNow());

    public void Dispose() => _api.Dispose();

    [Fact]
    public async Task Bundle_IsWritten_AndLeftWithoutAnOwner()
    {
        Put("managedFields: [{manager: helm, operation: Apply}, {manager: pico-controller, operation: Update}]", "");

        await PrepareAsync();

        Assert.Equal(Decode(_api.Get(Secret)!["data"]!["ca.crt"]), Trusted());
        Assert.Equal(["helm"], _api.Get(Configuration)!["metadata"]!["managedFields"]!.AsArray().Select(f => (string?)f!["manager"]));
    }

    [Fact]
    public async Task Bundle_OfAnotherSource_IsLeftAlone()
    {
        Put("annotations: {pico.dev/certificate-source: given}", "given");

        await PrepareAsync();

        Assert.Equal("given", Trusted());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Replica_ThatStartsAfterAGivenCertificate_KeepsItsAuthorityTrusted(bool hadOwnBefore)
    {
        using var given = new TestAuthority("given");
        Put("", "");
        if (hadOwnBefore)
            await PrepareAsync();
        Put("", given.Certificate.ExportCertificatePem());

        await PrepareAsync();

        Assert.Contains(given.Certificate.ExportCertificatePem(), Trusted(), StringComparison.Ordinal);
        Assert.Equal(Decode(_api.Get(Secret)!["data"]!["ca.crt"]), Trusted());
        var secret = _api.Get(Secret)!.ToJsonString();
        await PrepareAsync();
        Assert.Equal(secret, _api.Get(Secret)!.ToJsonString());
    }

    private static string Decode(JsonNode? bytes) => Encoding.ASCII.GetString(Convert.FromBase64String((string)bytes!));

    private void Put(string metadata, string bundle) => _api.Put(Configuration, Manifests.Parse(
        $"metadata: {{ {metadata} }}\nwebhooks: [{{name: a, clientConfig: {{caBundle: '{Convert.ToBase64String(Encoding.ASCII.GetBytes(bundle))}'}} }}]"));

    private string Trusted() => Decode(_api.Get(Configuration)!["webhooks"]![0]!["clientConfig"]!["caBundle"]);

    private async Task PrepareAsync()
    {
        using var client = _api.Connect(PacedClock.Shared);
        var keeper = new CertificateKeeper(client, "pico", new(), _clock, NullLogger.Instance);
        await _clock.SkipPausesAsync(keeper.PrepareAsync(TestContext.Current.CancellationToken), TimeSpan.FromSeconds(3), typeof(CertificateKeeper));
    }
}
