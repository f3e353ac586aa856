using System.Net;
using System.Reflection;
using System.Runtime.CompilerServices;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.DependencyInjection;
using Pico.AspNetCore;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.AspNetCore;

/// <summary>The framework's own middleware for IIS, with the settings that IIS gives a process that it starts. IIS itself does not run.</summary>
public sealed class IisTests(SharedServer shared)
{
    private const string Token = "pairing-token";

    [Fact]
    public async Task OutOfProcess_TheTunnelIsServed_AndTheOwnPortStillNeedsTheToken()
    {
        var server = await shared.StartedAsync();
        await using var app = await ConnectAsync(server);
        using var tunnel = app.Through(server, from: "127.0.0.2");
        using var port = app.Directly();

        Assert.Equal("127.0.0.2 base= certificate=False headers=", await tunnel.GetStringAsync("/"));
        Assert.Empty(app.Errors);
        Assert.Equal(HttpStatusCode.BadRequest, (await port.GetAsync("/shop/")).StatusCode);
        port.DefaultRequestHeaders.Add("MS-ASPNETCORE-TOKEN", Token);
        port.DefaultRequestHeaders.Add("X-Forwarded-For", "203.0.113.7");
        Assert.Equal("203.0.113.7 base=/shop certificate=False headers=MS-ASPNETCORE-TOKEN", await port.GetStringAsync("/shop/"));
    }

    [Fact]
    public async Task OutOfProcess_ClientThatSendsTheHeadersOfIis_IsNotBelieved_EvenWithTheToken()
    {
        var server = await shared.StartedAsync("--proxy.trusted-proxies", "127.0.0.0/8");
        await using var app = await ConnectAsync(server);
        using var tunnel = app.Through(server);
        tunnel.DefaultRequestHeaders.Add("MS-ASPNETCORE-TOKEN", Token);
        tunnel.DefaultRequestHeaders.Add("ms-aspnetcore-event", "shutdown");
        tunnel.DefaultRequestHeaders.Add("MS-ASPNETCORE-WINAUTHTOKEN", "4c");
        tunnel.DefaultRequestHeaders.Add("MS-ASPNETCORE-CLIENTCERT", "AAAA");
        tunnel.DefaultRequestHeaders.Add("X-Forwarded-For", "203.0.113.7");

        using var response = await tunnel.PostAsync("/iisintegration", null);

        Assert.Equal("127.0.0.1 base= certificate=False headers=", await response.Content.ReadAsStringAsync());
        Assert.False(app.App.Lifetime.ApplicationStopping.IsCancellationRequested);
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    public async Task OutOfProcess_WithWindowsAuthentication_StartsOnlyIfTheTunnelIsRestricted(bool hasPrefix, bool hasPolicy)
    {
        await using var app = new TunneledApp(new("ws://127.0.0.1:1"), o => o.AutoStart = false, builder => UseIis(builder, "windows;"));
        if (hasPrefix)
            app.Builder.Configuration["Pico:PathPrefixes"] = "/api";
        if (hasPolicy)
            app.Builder.Services.AddAuthorizationBuilder().AddFallbackPolicy("users", policy => policy.RequireAuthenticatedUser());

        var failure = await Record.ExceptionAsync(() => app.StartAsync(_ => { }));

        Assert.Equal(hasPrefix || hasPolicy, failure is null);
        Assert.Equal(failure is not null, $"{failure}".Contains("arrive as anonymous", StringComparison.Ordinal));
    }

    [Fact]
    public async Task OutOfProcess_ChosenAfterListenOnPico_StopsTheStartWithTheRemedy()
    {
        await using var app = new TunneledApp(new("ws://127.0.0.1:1"));
        UseIis(app.Builder, "anonymous;");

        var failure = await Assert.ThrowsAsync<InvalidOperationException>(() => app.StartAsync(_ => { }));

        Assert.Contains("Call ListenOnPico after UseIISIntegration", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task InProcess_StopsTheStartWithTheRemedy()
    {
        // UseIIS registers this filter only inside the process of IIS.
        var type = Assembly.Load("Microsoft.AspNetCore.Server.IIS").GetType("Microsoft.AspNetCore.Server.IIS.Core.IISServerSetupFilter", throwOnError: true)!;
        var filter = (IStartupFilter)RuntimeHelpers.GetUninitializedObject(type);
        await using var app = new TunneledApp(new("ws://127.0.0.1:1"), host: builder => builder.Services.AddSingleton(filter));

        var failure = await Assert.ThrowsAsync<InvalidOperationException>(() => app.StartAsync(_ => { }));

        Assert.Matches("^ListenOnPico does not work with IIS in-process .*OutOfProcess", failure.Message);
    }

    private static async Task<TunneledApp> ConnectAsync(ServerProcess server)
    {
        var app = new TunneledApp(server.Upstream, host: builder => UseIis(builder, "anonymous;"));
        await app.StartAsync(web => web.Run(context => context.Response.WriteAsync(Describe(context))));
        await app.WaitForAsync(PicoStatus.Connected);
        return app;
    }

    private static void UseIis(WebApplicationBuilder builder, string logins) => builder.WebHost
        .UseSetting("PORT", "0").UseSetting("APPL_PATH", "/shop").UseSetting("TOKEN", Token).UseSetting("IIS_HTTPAUTH", logins).UseIISIntegration();

    private static string Describe(HttpContext context) =>
        $"{context.Connection.RemoteIpAddress} base={context.Request.PathBase} "
        + $"certificate={context.Features.Get<ITlsConnectionFeature>() is not null} "
        + $"headers={string.Join(',', context.Request.Headers.Keys.Where(name => name.StartsWith("MS-", StringComparison.OrdinalIgnoreCase)))}";
}
