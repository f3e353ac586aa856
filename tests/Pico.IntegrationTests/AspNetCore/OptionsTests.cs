using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.Options;
using Pico.AspNetCore;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.AspNetCore;

/// <summary>Options come from the configuration and from the code, and wrong ones stop the start.</summary>
public sealed class OptionsTests(SharedServer shared)
{
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);

    [Theory]
    [InlineData("Pico:Server", "", "No server is configured: set Pico:Server")]
    [InlineData("Pico:Server", "ftp://localhost", "Pico:Server: \"ftp://localhost\" is not a valid server")]
    [InlineData("Pico:PathPrefix", "/api", "Pico:PathPrefix: This is not a known option")]
    [InlineData("Pico:PathPrefixes:0", "api", "\"api\" is not a valid path prefix")]
    [InlineData("Pico:PathPrefixes", "", "Pico:PathPrefixes: The list is empty")]
    [InlineData("Pico:PathPrefixes", "/api/*", "\"/api/*\" is not a valid path prefix")]
    [InlineData("Pico:Endpoints:other:Protocol", "H2C", "Pico:Endpoints:other: The application does not listen on this endpoint")]
    [InlineData("Pico:Protocol", "tcp", "Pico:Protocol: \"tcp\" is not a supported protocol")]
    [InlineData("Pico:Connections", "17", "The number of connections is 17")]
    [InlineData("Pico:CongestionControl", "very fast", "\"very fast\" is not a valid congestion control")]
    [InlineData("Pico:OpenPorts", "no", "Pico:OpenPorts: \"no\" is not a boolean")]
    [InlineData("Pico:Token", "Bearer secret", "Token must be printable ASCII")]
    [InlineData("Pico:Token", "/bin/sh", "Token is set to a file path")]
    [InlineData("Pico:CaFile", "ca.pem", "No server URL begins with wss://")]
    [InlineData("Pico:Settings:host", "local", "\"host\" is not a known setting")]
    [InlineData("Pico:Settings:idle-timeout", "long", "idle-timeout is \"long\"")]
    public async Task Start_WithAWrongValue_FailsAndSaysWhatWouldBeRight(string key, string value, string expected)
    {
        await using var app = new TunneledApp(ServerAddresses.Free([]).Upstream);
        app.Builder.Configuration[key] = value;

        var failure = await Assert.ThrowsAsync<OptionsValidationException>(() => app.StartAsync(_ => { }));

        Assert.Contains(expected, failure.Message, StringComparison.Ordinal);
        Assert.DoesNotContain("secret", failure.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("PICO_PATHPREFIXES", true)]
    [InlineData("Pico.PathPrefixes:0", true)]
    [InlineData("Piko:Settings:access", true)]
    [InlineData("Pico:PathPrefixes:0", false)]
    [InlineData("PICO_SERVER", false)]
    [InlineData("Other:PathPrefixes", false)]
    public async Task Start_WithARestrictionOutsideItsSection_Fails(string key, bool fails)
    {
        await using var app = new TunneledApp(ServerAddresses.Free([]).Upstream, o => o.AutoStart = false);
        app.Builder.Configuration[key] = "/api";

        var failure = await Record.ExceptionAsync(() => app.StartAsync(_ => { }));

        Assert.Equal(fails, failure is not null);
        Assert.Equal(fails, $"{failure}".Contains($"{key.Split(':')[0]} does not restrict access", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Start_WithAServerChosenAfterwards_SaysTheRightOrder()
    {
        await using var app = new TunneledApp(ServerAddresses.Free([]).Upstream);
        app.Builder.WebHost.UseKestrelCore();

        var failure = await Assert.ThrowsAsync<InvalidOperationException>(() => app.StartAsync(_ => { }));

        Assert.Contains("Call ListenOnPico after UseKestrel", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void ListenOnPico_WithAWrongId_Throws() =>
        Assert.Throws<ArgumentException>("endpointId", () => WebApplication.CreateEmptyBuilder(new()).WebHost.ListenOnPico("my_orders"));

    [Fact]
    public async Task Options_FromThreePlaces_ApplyInOrder_AndSettingsReachTheNode()
    {
        var server = await shared.StartedAsync();
        await using var app = new TunneledApp(server.Upstream, o => o.PathPrefixes.Add("/code"));
        app.Builder.Configuration["Pico:PathPrefixes:0"] = "/shared";
        app.Builder.Configuration[$"Pico:Endpoints:{app.Id}:PathPrefixes:0"] = "/own";
        app.Builder.Configuration[$"Pico:Endpoints:{app.Id}:Settings:Access"] = "127.0.0.1";
        await app.StartAsync(web => web.MapGet("/{name}", (string name) => name));
        await app.WaitForAsync(PicoStatus.Connected);
        using var permitted = app.Through(server);
        using var stranger = app.Through(server, from: "127.0.0.2");

        Assert.Equal("own", await permitted.GetStringAsync("/own"));
        Assert.Equal("code", await permitted.GetStringAsync("/code"));
        Assert.Equal(HttpStatusCode.NotFound, (await permitted.GetAsync("/shared")).StatusCode);
        Assert.Equal(HttpStatusCode.Forbidden, (await stranger.GetAsync("/own")).StatusCode);
    }

    [Fact]
    public async Task TokenFile_OverTlsAndAnHttpProxy_RegistersWhatItPermits_AndTheStateNamesTheRest()
    {
        using var folder = new TempFolder();
        using var issuer = new TokenIssuer("key");
        var tls = TestCertificate.WriteSelfSigned(folder, "localhost");
        await using var proxy = await TinyProxyService.StartAsync();
        await using var server = await StartServerAsync(folder, issuer, "--upstream.tls.certificate-file", tls.Certificate, "--upstream.tls.key-file", tls.Key);
        await using var app = new TunneledApp(server.Upstream);
        app.Builder.WebHost.ListenOnPico("forbidden");
        app.Builder.Configuration["Pico:TokenFile"] = folder.Write("token", issuer.Mint(Hour, app.Id));
        app.Builder.Configuration["Pico:CaFile"] = tls.Certificate;
        app.Builder.Configuration["Pico:HttpProxy"] = proxy.Url;
        await app.StartAsync(web => web.MapGet("/", () => "served"));

        var state = await app.WaitForProblemAsync("The server rejected 'forbidden'");

        using var tunnel = app.Through(server);
        Assert.Equal(PicoStatus.Connecting, state.Status);
        Assert.Equal("served", await tunnel.GetStringAsync("/"));
        await Eventually.TrueAsync(
            "the proxy logs the tunnel", TunneledApp.Patience, () => proxy.Log.Contains($"CONNECT {server.Upstream.Authority}", StringComparison.Ordinal));
    }

    [Fact]
    public async Task FailedDial_RecommendsASettingThatItsReaderHas()
    {
        using var folder = new TempFolder();
        using var issuer = new TokenIssuer("key");
        var tls = TestCertificate.WriteSelfSigned(folder, "localhost");
        await using var server = await StartServerAsync(folder, issuer, "--upstream.tls.certificate-file", tls.Certificate, "--upstream.tls.key-file", tls.Key);

        await AssertAdviceAsync("set Pico:CaFile", _ => { });
        await AssertAdviceAsync("use Pico:TokenFile", o => o.CaFile = tls.Certificate);
        await AssertAdviceAsync("set Pico:HttpProxyCaFile", o => o.HttpProxy = $"https://{server.Upstream.Authority}");
        await using var inPod = BackgroundProcess.Start(
            "env", ["KUBERNETES_SERVICE_HOST=127.0.0.1", .. PicoProgram.Pico, "agent", "web/1", "--server", $"{server.Upstream}", "--http-proxy", "none"]);
        await inPod.WaitForLogAsync("pico.dev/server-ca");

        async Task AssertAdviceAsync(string advice, Action<PicoOptions> configure)
        {
            await using var app = new TunneledApp(server.Upstream, configure);
            await app.StartAsync(_ => { });
            var state = await app.WaitForProblemAsync(advice);
            Assert.DoesNotContain(" --", state.Problem, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task TokenProvider_ThatFailsAndThenGivesARejectedToken_IsAskedUntilOneWorks()
    {
        using var folder = new TempFolder();
        using var issuer = new TokenIssuer("key");
        await using var server = await StartServerAsync(folder, issuer);
        Signal failureSeen = new();
        var calls = 0;
        await using var app = new TunneledApp(server.Upstream, o => o.TokenProvider = async _ =>
        {
            if (Interlocked.Increment(ref calls) == 1)
                throw new InvalidOperationException("the vault is sealed");
            await failureSeen.WaitAsync();
            return calls == 2 ? "rejected" : issuer.Mint(Hour, "*");
        });
        await app.StartAsync(_ => { });

        await app.WaitForProblemAsync("the token provider failed: the vault is sealed");
        failureSeen.Set();
        await app.WaitForAsync(PicoStatus.Connected);

        Assert.Equal(3, calls);
    }

    [Fact]
    [Slow(OnlyWaits = true)]
    public async Task TokenProvider_WithAShortToken_IsAskedBeforeItExpires_AndNoRequestFails()
    {
        var lifetime = TimeSpan.FromSeconds(40);
        using var folder = new TempFolder();
        using var issuer = new TokenIssuer("key");
        await using var server = await StartServerAsync(folder, issuer);
        var calls = 0;
        await using var app = await TunneledApp.ConnectAsync(
            server,
            web => web.MapPost("/", () => "served"),
            o => o.TokenProvider = _ => new(issuer.Mint(Interlocked.Increment(ref calls) == 1 ? lifetime : Hour, "*")));
        using var tunnel = app.Through(server);
        await using var load = SteadyLoad.Start(10, async _ => (await tunnel.PostAsync("/", content: null)).EnsureSuccessStatusCode());

        await load.RunOnAsync(10 * (int)(lifetime.TotalSeconds + 5), 2 * lifetime);
        await load.StopAsync();

        Assert.Empty(load.Failures);
        Assert.Empty(app.Errors);
        Assert.Equal(2, calls);
    }

    private static Task<ServerProcess> StartServerAsync(TempFolder folder, TokenIssuer issuer, params string[] options) =>
        ServerProcess.StartAsync(["--upstream.auth.jwks-file", folder.Write("jwks.json", TokenIssuer.Jwks(issuer)), .. options]);
}
