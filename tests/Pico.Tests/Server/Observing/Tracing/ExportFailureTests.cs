using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Server;

namespace Pico.Tests.Server.Observing.Tracing;

/// <summary>What the log says if spans cannot be exported.</summary>
[Collection(nameof(Alone))] // an exporter receives the spans of all servers in the process
public sealed class ExportFailureTests
{
    [Fact(Timeout = 120_000)]
    public async Task Export_WhoseTlsHandshakeFails_IsLoggedWithTheCause()
    {
        using var log = new RecordingLogger();
        await using var withoutTls = await TestServer.StartAsync();
        var variables = new Dictionary<string, string>
        {
            ["OTEL_EXPORTER_OTLP_ENDPOINT"] = $"https://{withoutTls.Server.AdminAddress}",
            ["OTEL_EXPORTER_OTLP_PROTOCOL"] = "http/protobuf",
            ["OTEL_TRACES_SAMPLER"] = "always_on",
            ["OTEL_BSP_SCHEDULE_DELAY"] = "50",
        };
        await using var server = await TestServer.StartAsync(options => options.Tracing.Variables = variables, log);
        using var client = new HttpClient();
        client.DefaultRequestHeaders.Add("x-pico-endpoint", "shop");

        using var response = await client.GetAsync($"http://{server.Server.ProxyAddress}/", TestContext.Current.CancellationToken);

        await log.WaitForAsync("Spans cannot be sent", TimeSpan.FromSeconds(60));
        Assert.Matches("Spans cannot be sent.*(Authentication|IO|Ssl)Exception", log.ToString());
        Assert.DoesNotContain("inner exception", log.ToString(), StringComparison.Ordinal);
    }
}
