using System.Net;
using System.Security.Cryptography.X509Certificates;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Pico.Server.Auth;
using Pico.Server.Hosting;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Auth;
using Pico.Tests.Fixtures.Cli;
using Pico.Tests.Fixtures.Server;

namespace Pico.Tests.Server.Auth;

/// <summary>A server whose keys come from a <c>jwks-url</c>.</summary>
public sealed class HostedIssuerTests : IDisposable
{
    private readonly Accounts _issuer = new("key-1");
    private readonly RecordingLogger _log = new();

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private string Token => _issuer.Token(PacedClock.Shared.GetUtcNow(), null);

    public void Dispose() => _log.Dispose();

    [Theory]
    [InlineData("proxy", "", "", false, "proxy.auth.audience proxy.auth.issuer")]
    [InlineData("upstream", "pico", "", false, "upstream.auth.issuer")]
    [InlineData("upstream", "pico", "https://issuer.example.com", false, "")]
    [InlineData("proxy", "", "", true, "")]
    [InlineData("admin", "", "https://issuer.example.com", true, "admin.auth.audience")]
    [InlineData("admin", "pico", "https://issuer.example.com", false, "")]
    public void Port_NeedsAudienceAndIssuer_UnlessRequireEndpointsProtectsIt(string port, string audience, string issuer, bool requires, string lacking)
    {
        var options = new ServerOptions();
        var auth = Trust(options, port, "https://issuer.example.com/keys");

        (auth.Audience, auth.Issuer, auth.RequireEndpoints) = (audience, issuer, requires);

        Assert.Equal(lacking, string.Join(' ', ServerOptionsValidator.Validate(options).Select(error => error.Key)));
    }

    [Theory(Timeout = 120_000)]
    [InlineData(null, false)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    public async Task Token_WithoutEndpoints_PermitsThem_OnlyIfTheOperatorSaysSo_OrTheKeyIsHisOwn(bool? requires, bool permits)
    {
        await using var keys = await ServeAsync(_issuer.Jwks);
        var options = new TokenAuthOptions { JwksUrl = keys.Urls.First(), Secret = TokenMint.Secret, RequireEndpoints = requires };
        await using var gate = TestParts.Gate(options, "proxy.auth", PacedClock.Shared, _log);
        await gate.StartAsync(Stop);

        var ofProvider = await gate.VerifyAsync($"Bearer {Token}", Stop);
        var own = await gate.VerifyAsync($"Bearer {TokenMint.Create("HS256", PacedClock.Shared.GetUtcNow())}", Stop);

        Assert.Equal(permits, ofProvider.Token!.Endpoints.Permit("payroll"));
        Assert.Equal(requires != true, own.Token!.Endpoints.Permit("payroll"));
        Assert.Equal(requires is null, _log.ToString().Contains("require-endpoints is not false", StringComparison.Ordinal));
    }

    [Fact(Timeout = 120_000)]
    public async Task Provider_ThatIsUnreachable_RemovesNoKey()
    {
        var (clock, keys) = (new TestClock(PacedClock.Shared.GetUtcNow()), await ServeAsync(_issuer.Jwks));
        await using var gate = TestParts.Gate(new() { JwksUrl = keys.Urls.First() }, "proxy.auth", clock, _log);
        await gate.StartAsync(Stop);
        var token = (await gate.VerifyAsync($"Bearer {Token}", Stop)).Token!;

        await keys.DisposeAsync();
        clock.Advance(TimeSpan.FromMinutes(6));

        await _log.WaitForAsync("keeping the previous keys", Site.Patience);
        Assert.False(token.HasLostKey);
    }

    [Theory(Timeout = 120_000)]
    [InlineData("upstream", HttpStatusCode.OK)]
    [InlineData("proxy", HttpStatusCode.ServiceUnavailable)]
    public async Task Readiness_WhileTheIssuerIsDown_CountsACustomerAsAKey_OnlyForAgents(string port, HttpStatusCode withCustomer)
    {
        var customers = new TestCustomers();
        await using var keys = await ServeAsync("down for maintenance");
        await using var server = await TestServer.LaunchAsync(options =>
        {
            Trust(options, port, keys.Urls.First()).RequireEndpoints = true;
            options.Upstream.Auth.CustomerSource = customers;
        });
        Assert.Equal(HttpStatusCode.ServiceUnavailable, await ProbeAsync());

        await using var agent = await TestAgent.ConnectAsync(server, token: customers.Add("acme", "{name: db}"));
        Assert.Equal(withCustomer, await ProbeAsync());

        customers.Change("acme", _ => null);
        Assert.Equal(withCustomer, await ProbeAsync());

        async Task<HttpStatusCode> ProbeAsync()
        {
            using var response = await server.AdminAsync("/ready");
            return response.StatusCode;
        }
    }

    [Theory(Timeout = 120_000)]
    [InlineData("utf8", "")]
    [InlineData("utf-8", "\"key_ops\": null,")]
    [InlineData("utf-8", "\"key_ops\": \"verify\", \"x5c\": null, \"oth\": null, \"x5t\": null,")]
    public async Task KeySet_WithAnUnusualCharsetOrUnusedMembers_IsRead(string charset, string members)
    {
        await using var keys = await ServeAsync(Accounts.Set(_issuer.Key.Insert(1, members)), charset);
        await using var gate = TestParts.Gate(new() { JwksUrl = keys.Urls.First() }, "proxy.auth", PacedClock.Shared, _log);

        await gate.StartAsync(Stop);

        Assert.True((await gate.VerifyAsync($"Bearer {Token}", Stop)).IsValid, _log.ToString());
    }

    [Fact(Timeout = 120_000)]
    public async Task Status_AtAnotherServerWithAnUnusualCharset_SaysThatItIsNoAdminPort()
    {
        await using var other = await ServeAsync("Please log in", "utf8");

        var status = await CommandLine.RunAsync("status", "--server", other.Urls.First(), "--timeout", "100s");

        Assert.Contains("is it the admin port", status.Error, StringComparison.Ordinal);
    }

    [Fact(Timeout = 120_000)]
    public async Task Issuer_BehindAPrivateCa_IsLoggedWithTheCauseAndTheRemedy()
    {
        using var authority = new TestAuthority("Private CA");
        using var certificate = authority.Issue("localhost");
        await using var web = await ServeAsync(_issuer.Jwks, certificate: certificate);
        await using var gate = TestParts.Gate(new() { JwksUrl = web.Urls.First() }, "proxy.auth", PacedClock.Shared, _log);

        await gate.StartAsync(Stop);

        Assert.Matches("jwks-url.*certificate chain.*SSL_CERT_FILE", _log.ToString());
    }

    private static TokenAuthOptions Trust(ServerOptions options, string port, string url)
    {
        var auth = port switch
        {
            "proxy" => options.Proxy.Auth,
            "upstream" => options.Upstream.Auth,
            _ => options.Admin.Auth,
        };
        auth.JwksUrl = url;
        return auth;
    }

    [Theory(Timeout = 120_000)]
    [InlineData("""{"keys":[{"kty":"RSA","e":"AQAB"}]}""", false)]
    [InlineData("""{"keys":[]}""", true)]
    public async Task Provider_ThatServesOnlyUnusableKeys_HasRemovedNone(string answer, bool isRemoved)
    {
        var (body, clock) = (_issuer.Jwks, new TestClock(PacedClock.Shared.GetUtcNow()));
        await using var keys = await ServeAsync(() => body);
        await using var gate = TestParts.Gate(new() { JwksUrl = keys.Urls.First() }, "proxy.auth", clock, _log);
        await gate.StartAsync(Stop);
        var token = (await gate.VerifyAsync($"Bearer {Token}", Stop)).Token!;

        body = answer;
        clock.Advance(TimeSpan.FromMinutes(5));

        await _log.WaitForAsync("has no key that can be used", Site.Patience);
        Assert.Equal(isRemoved, token.HasLostKey);
    }

    private static Task<WebApplication> ServeAsync(string body, string charset = "utf-8", X509Certificate2? certificate = null) =>
        ServeAsync(() => body, charset, certificate);

    private static async Task<WebApplication> ServeAsync(Func<string> body, string charset = "utf-8", X509Certificate2? certificate = null)
    {
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, 0, listener =>
        {
            if (certificate is not null)
                listener.UseHttps(certificate);
        }));
        var web = builder.Build();
        web.Run(context =>
        {
            context.Response.ContentType = $"application/json; charset={charset}";
            return context.Response.WriteAsync(body());
        });
        await web.StartAsync(Stop);
        return web;
    }
}
