using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Pico.IntegrationTests.Fixtures;
using Pico.IntegrationTests.Metrics;
using Pico.IntegrationTests.MixedVersions;

namespace Pico.IntegrationTests.ClientProxy;

/// <summary>
/// Prometheus with the proxy port as its <c>proxy_url</c>. It sends absolute URLs without a client proxy's login, and the base domain routes them.
/// </summary>
[Slow(OnlyWaits = true)]
public sealed class ProxyUrlTests
{
    [Theory(Timeout = 900_000)]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Prometheus_WithATokenABasicLoginOrNeither_GetsTheSameFromEachVersion(bool isServerOld)
    {
        using var folder = new TempFolder();
        using var issuer = new TokenIssuer("clients");
        await using var server = ServerProcess.Launch(
            ServerAddresses.Free([]), isServerOld ? await ReleasedPrograms.GetAsync() : Surroundings.Here,
            "--proxy.auth.public-key-files", folder.Write("clients.pub", TokenIssuer.Pem(issuer)), "--proxy.open-endpoints", "open",
            "--proxy.base-domain", "example.com");
        await server.WaitUntilReadyAsync();
        await using var service = await WebService.StartAsync(
            app => app.MapGet("/metrics", (HttpRequest request) => $"logins_seen {request.Headers.Authorization.Count}\n"));
        await using var agent = await AgentProcess.StartAsync(
            server.Upstream, $"open/{service.Port},guarded/{service.Port},basic/{service.Port}?access=basic");
        var hour = TimeSpan.FromHours(1);
        (string Job, string Endpoint, string Login)[] jobs =
        [
            ("token", "guarded", $"authorization: {{credentials: {issuer.Mint(hour, "guarded")}}}"),
            ("basic", "basic", $"basic_auth: {{username: any, password: {issuer.Mint(hour, "basic")}}}"),
            ("services-own", "open", "basic_auth: {username: ann, password: secret}"),
            ("neither", "open", ""),
            ("missing", "guarded", ""),
            ("wrong", "guarded", $"authorization: {{credentials: {issuer.Mint(hour, "basic")}}}"),
        ];

        await using var prometheus = await PrometheusProcess.StartAsync(
            jobs.Select(job => (job.Job, new[] { $"{job.Endpoint}.example.com" }, $"proxy_url: '{server.Proxy}', {job.Login}".TrimEnd(',', ' '))), rules: "");

        await prometheus.Process.WaitUntilAsync(
            "the right jobs are up", async _ => await ValuesAsync("up") == "basic=1 missing=0 neither=1 services-own=1 token=1 wrong=0");
        Assert.Equal("basic=0 neither=0 services-own=1 token=0", await ValuesAsync("last_over_time(logins_seen[5m])"));

        async Task<string> ValuesAsync(string expression) =>
            string.Join(' ', (await prometheus.QueryAsync(expression)).Select(s => $"{s.Labels["job"]}={s.Value}").Order(StringComparer.Ordinal));
    }
}
