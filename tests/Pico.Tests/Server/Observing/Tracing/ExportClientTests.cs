using Microsoft.Extensions.Configuration;
using OpenTelemetry.Exporter;
using Pico.Server.Observing.Tracing;
using Pico.Tests.Fixtures.Server;

namespace Pico.Tests.Server.Observing.Tracing;

public sealed class ExportClientTests
{
    [Theory]
    [InlineData("root", "localhost", true)]
    [InlineData("issuing", "localhost", true)]
    [InlineData("sibling", "localhost", false)]
    [InlineData("issuing", "other.test", false)]
    public async Task Client_WithACaFileAndACertificate_ReachesOnlyAReceiverThatTheFileTrusts(string trusted, string name, bool isReached)
    {
        using var folder = new TlsFolder();
        using var root = new TestAuthority("root");
        using var issuing = new TestAuthority("issuing", root);
        using var sibling = new TestAuthority("sibling", root);
        using var receiver = issuing.Issue(name);
        using var own = root.Issue("pico");
        folder.Write(receiver, issuing.Certificate);
        folder.WriteClientCa(root.Certificate);
        await using var server = await TestServer.StartAsync(o => folder.Set(o.Admin.Tls));
        var authority = trusted switch { "root" => root, "issuing" => issuing, _ => sibling };
        var variables = new ConfigurationBuilder().AddInMemoryCollection(new Dictionary<string, string?>
        {
            ["OTEL_EXPORTER_OTLP_CERTIFICATE"] = CertificateFiles.WriteChain(folder.Path, "trusted.pem", authority.Certificate),
            ["OTEL_EXPORTER_OTLP_CLIENT_CERTIFICATE"] = CertificateFiles.WriteChain(folder.Path, "own.pem", own),
            ["OTEL_EXPORTER_OTLP_CLIENT_KEY"] = CertificateFiles.WriteKey(folder.Path, "own.key", own),
        }).Build();
        var address = new Uri($"https://localhost:{server.Server.AdminAddress.Port}/status");
        using var client = ExportClient.Create(new OtlpExporterOptions { Endpoint = address, TimeoutMilliseconds = 60_000 }, variables);

        var failure = await Record.ExceptionAsync(() => client.GetStringAsync(address, TestContext.Current.CancellationToken));

        Assert.Equal<HttpRequestError?>(
            isReached ? null : HttpRequestError.SecureConnectionError, failure is null ? null : Assert.IsType<HttpRequestException>(failure).HttpRequestError);
    }
}
