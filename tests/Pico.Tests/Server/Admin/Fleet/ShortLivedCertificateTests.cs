using System.Security.Cryptography.X509Certificates;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Auth;
using Pico.Tests.Fixtures.Cli;
using Pico.Tests.Fixtures.Server;

namespace Pico.Tests.Server.Admin.Fleet;

/// <summary>The status, the log and the alert's gauges begin to warn of a port's certificate at the same time, which depends on its lifetime.</summary>
public sealed class ShortLivedCertificateTests : IDisposable
{
    private readonly TlsFolder _folder = new();
    private readonly RecordingLogger _log = new();

    public void Dispose()
    {
        _folder.Dispose();
        _log.Dispose();
    }

    [Theory]
    [InlineData(6, 1.01, false)]
    [InlineData(6, 0.99, true)]
    [InlineData(45, 7.6, false)]
    [InlineData(45, 7.4, true)]
    [InlineData(90, 14.1, false)]
    [InlineData(90, 13.9, true)]
    [InlineData(365, 14.1, false)]
    [InlineData(365, 13.9, true)]
    public async Task Certificate_IsReportedEverywhereOrNowhere(int lifetime, double daysLeft, bool isReported)
    {
        var end = TestCertificate.InDays(daysLeft);
        var certificate = new TestCertificate("") { Hosts = ["pico.test"], NotBefore = end.AddDays(-lifetime), NotAfter = end }.Sign();

        await using var server = await StartAsync(certificate);

        await server.ShowsAsync("all", isReported ? @"\ncertificate upstream.tls +warning" : @"\Anode:");
        Assert.Equal(isReported, $"{_log}".Contains("the certificate pico.test expires soon", StringComparison.Ordinal));
        Assert.Equal(isReported, await ReadAsync(server, "remaining") < await ReadAsync(server, "warning_period"));
        Assert.Contains("TLS with the certificate pico.test,", $"{_log}", StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(365, 13, true)]
    [InlineData(365, 15, false)]
    [InlineData(7, 6.9, false)]
    [InlineData(7, 1.1, true)]
    public async Task IntermediateCa_OfAFreshShortCertificate_IsReportedByItsOwnLifetime(int lifetime, double daysLeft, bool isReported)
    {
        var end = TestCertificate.InDays(daysLeft);
        var root = new TestCertificate("root") { IsAuthority = true, NotAfter = TestCertificate.InDays(100) }.Sign();
        var issuer = new TestCertificate("issuer") { IsAuthority = true, Issuer = root, NotBefore = end.AddDays(-lifetime), NotAfter = end }.Sign();
        var certificate = new TestCertificate("pico.test") { IsAuthority = false, Issuer = issuer }.Sign();

        await using var server = await StartAsync(certificate, issuer);

        await server.ShowsAsync("all", isReported ? @"\ncertificate upstream.tls +warning" : @"\Anode:");
        Assert.Equal(isReported, await ReadAsync(server, "remaining") < await ReadAsync(server, "warning_period"));
        Assert.True(isReported || !$"{_log}".Contains("expires soon", StringComparison.Ordinal), $"{_log}");
    }

    private static async Task<double> ReadAsync(TestServer server, string gauge) =>
        double.Parse(Assert.Single(await server.SeriesAsync($"pico_certificate_{gauge}_seconds")).Split(' ')[1]);

    private Task<TestServer> StartAsync(X509Certificate2 certificate, params X509Certificate2[] others)
    {
        _folder.Write(certificate, others);
        return TestServer.StartAsync(options => _folder.Set(options.Upstream.Tls), _log, new HeldDate());
    }
}
