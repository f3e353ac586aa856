using System.Net;
using System.Security.Cryptography.X509Certificates;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Pico.Model;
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
    private readonly TempFolder _folder = new();

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private string Token => _issuer.Token(PacedClock.Shared.GetUtcNow(), null);

    public void Dispose()
    {
        _log.Dispose();
        _folder.Dispose();
    }

    [Theory(Timeout = 120_000)]
    [InlineData("proxy", "", true)]
    [InlineData("upstream", "", true)]
    [InlineData("admin", "", true)]
    [InlineData("upstream", "pico", false)]
    public async Task Port_WithoutAnAudience_Works_ButTheLogAndTheCheckWarn(string port, string audience, bool warns)
    {
        await using var keys = await ServeAsync(_issuer.Jwks);
        await using var server = await TestServer.LaunchAsync(options => Trust(options, port, keys.Urls.First()).Audience = audience, _log);
        var token = _folder.Write("token", Token);

        var check = await CommandLine.RunAsync(
            "check", "--server", $"{server.Server.UpstreamAddress}", "--proxy", $"{server.Server.ProxyAddress}",
            "--token-file", token, "--client-token-file", token, "--requests", "1", "--timeout", "100s");

        var warning = $"{port}.auth.jwks-url is set without an audience";
        Assert.True(check.ExitCode == 0, check.Error);
        Assert.Equal(warns, check.Error.Contains(warning, StringComparison.Ordinal));
        Assert.Equal(warns, _log.ToString().Contains(warning, StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("proxy", false)]
    [InlineData("upstream", false)]
    [InlineData("admin", true)]
    public void RequireEndpoints_EndsTheWarning_AtThePortsThatItProtects(string port, bool warns)
    {
        var options = new ServerOptions();

        Trust(options, port, "https://issuer.example.com/keys").RequireEndpoints = true;

        Assert.Equal(warns, options.Auth.FindPortsWithoutAudience().Contains(port));
    }

    [Fact(Timeout = 120_000)]
    public async Task MissingAudience_IsNotRevealedToStrangersOrCustomers()
    {
        var customers = new TestCustomers();
        var secret = customers.Add("pico", "{name: check}");
        await using var keys = await ServeAsync(_issuer.Jwks);
        await using var server = await TestServer.LaunchAsync(options => Trust(options, "upstream", keys.Urls.First()).CustomerSource = customers);

        Assert.True(await IsRevealedAsync(Token));
        Assert.False(await IsRevealedAsync(secret));
        Assert.False(await IsRevealedAsync("wrong"));

        async Task<bool> IsRevealedAsync(string token)
        {
            using var client = new HttpClient();
            client.DefaultRequestHeaders.Authorization = new("Bearer", token);
            using var response = await client.GetAsync($"http://{server.Server.UpstreamAddress}/pico/v1/tunnel", Stop);
            return response.Headers.Contains(MissingAudience.Header);
        }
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
            Trust(options, port, keys.Urls.First());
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
        await using var gate = new TokenGate(new() { JwksUrl = keys.Urls.First() }, "proxy.auth", PacedClock.Shared, _log);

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
        await using var gate = new TokenGate(new() { JwksUrl = web.Urls.First() }, "proxy.auth", PacedClock.Shared, _log);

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

    private static async Task<WebApplication> ServeAsync(string body, string charset = "utf-8", X509Certificate2? certificate = null)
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
            return context.Response.WriteAsync(body);
        });
        await web.StartAsync(Stop);
        return web;
    }
}
