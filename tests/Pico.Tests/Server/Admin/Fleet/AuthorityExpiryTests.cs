using System.Security.Cryptography.X509Certificates;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Auth;
using Pico.Tests.Fixtures.Cli;
using Pico.Tests.Fixtures.Server;

namespace Pico.Tests.Server.Admin.Fleet;

/// <summary>What the status and the metrics say of the root CAs in the upstream port's certificate file. Its own certificate lasts a year.</summary>
public sealed class AuthorityExpiryTests : IDisposable
{
    private const string Metric = "pico_certificate_remaining_seconds";
    private const string NoProblem = @"\Anode:";

    private readonly TlsFolder _folder = new();
    private readonly HeldDate _date = new();
    private readonly RecordingLogger _log = new();

    public void Dispose()
    {
        _folder.Dispose();
        _log.Dispose();
    }

    [Fact]
    public async Task Root_IsReportedAsTheCa_OnlyBetweenTheNoticeAndItsExpiry()
    {
        var root = Root("Agents CA", days: 20);
        await using var server = await StartAsync(IssueBy(root), root);
        await server.ShowsAsync("all", NoProblem);

        _date.Advance(TimeSpan.FromDays(7));
        await server.ShowsAsync("all --output wide", @"\APROBLEM.*\ncertificate upstream-ca +warning .*The CA 'CN=Agents CA' .* expires at .*\n\n");
        Assert.Equal([("upstream", 358), ("upstream-ca", 13)], await DaysLeftAsync(server));

        _date.Advance(TimeSpan.FromDays(14));
        await server.ShowsAsync("all", NoProblem);
        Assert.Equal([("upstream", 344)], await DaysLeftAsync(server));
    }

    [Fact]
    public async Task Root_ThatHasExpiredBeforeTheStart_RaisesNothing()
    {
        var root = Root("Agents CA", days: -1);
        await using var server = await StartAsync(IssueBy(root), root);

        await server.ShowsAsync("all", NoProblem);
        Assert.Equal([("upstream", 365)], await DaysLeftAsync(server));
        Assert.DoesNotContain("Agents CA", $"{_log}", StringComparison.Ordinal);
    }

    [Fact]
    public async Task Roots_ThatHaveNotSignedTheChain_DoNotCount()
    {
        var root = Root("Agents CA", days: 100);
        await using var server = await StartAsync(IssueBy(root), Root("Another CA", days: 5), Root("Agents CA", days: 5), root);

        Assert.Equal([("upstream", 365), ("upstream-ca", 100)], await DaysLeftAsync(server));
    }

    [Fact]
    public async Task Root_ThatWasIssuedAgainWithItsKey_CountsByItsLaterExpiry()
    {
        var root = Root("Agents CA", days: 5);
        var again = new TestCertificate("Agents CA") { IsAuthority = true, Key = root.GetECDsaPrivateKey(), NotAfter = TestCertificate.InDays(100) }.Sign();
        await using var server = await StartAsync(IssueBy(root), root, again);

        Assert.Equal([("upstream", 365), ("upstream-ca", 100)], await DaysLeftAsync(server));
    }

    [Fact]
    public async Task OldRoot_ThatHasCrossSignedTheNewOne_CountsUntilItExpires()
    {
        using TestAuthority old = new("old", days: 1), current = new("new", days: 500);
        var certificate = current.Issue("pico.test", TestCertificate.InDays(365));
        await using var server = await StartAsync(certificate, old.CrossSign(current, TestCertificate.InDays(400)), current.Certificate, old.Certificate);
        await server.ShowsAsync("all --output wide", "The CA 'CN=old'");
        Assert.Contains("CN=old in the chain, issued by CN=old, expires soon", $"{_log}", StringComparison.Ordinal);

        _date.Advance(TimeSpan.FromDays(6));

        Assert.Equal([("upstream", 359), ("upstream-ca", 494)], await DaysLeftAsync(server));
    }

    [Fact]
    public async Task SelfSignedCertificate_IsNoCa()
    {
        await using var server = await StartAsync(Root("pico.test", days: 5));

        Assert.Equal([("upstream", 5)], await DaysLeftAsync(server));
    }

    private static X509Certificate2 Root(string name, int days) =>
        new TestCertificate(name) { IsAuthority = true, NotBefore = TestCertificate.InDays(-10), NotAfter = TestCertificate.InDays(days) }.Sign();

    private static X509Certificate2 IssueBy(X509Certificate2 root) =>
        new TestCertificate("pico.test") { IsAuthority = false, Issuer = root, NotAfter = TestCertificate.InDays(365) }.Sign();

    private static async Task<IEnumerable<(string Port, int Days)>> DaysLeftAsync(TestServer server) =>
        from series in await server.SeriesAsync(Metric)
        let parts = series.Split(' ')
        select (parts[0], (int)Math.Round(TimeSpan.FromSeconds(double.Parse(parts[1])).TotalDays));

    private Task<TestServer> StartAsync(X509Certificate2 certificate, params X509Certificate2[] others)
    {
        _folder.Write(certificate, others);
        return TestServer.StartAsync(options => _folder.Set(options.Upstream.Tls), _log, _date);
    }
}
