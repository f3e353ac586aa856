using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Pico.IntegrationTests.Fixtures;
using Pico.IntegrationTests.Page;

namespace Pico.IntegrationTests.Apps;

/// <summary>Applications with their own clients, at a domain and over https, with the settings of docs/applications.md.</summary>
[Collection(nameof(Alone))]
public sealed class ApplicationTests(HttpsServer pico, Browser browser) : IClassFixture<HttpsServer>
{
    [Fact(Timeout = 180_000)]
    public async Task SocketIo_WithoutSettings_PollsAndUpgrades()
    {
        await using var service = await NodeService.StartAsync("socketio_service.js", "socket.io");
        await using var agent = await pico.ExposeAsync("chat", service.Port);

        Assert.Equal([$"{service.Port}"], await SessionClients.NodeAsync("polling", pico.Url("chat"), 1, pico.Certificate));
        Assert.Equal([$"{service.Port}"], await SessionClients.NodeAsync("upgrade", pico.Url("chat"), 1, pico.Certificate));
    }

    [Fact(Timeout = 180_000)]
    public async Task Mcp_WithHostLocal_CallsATool()
    {
        await using var service = await NodeService.StartAsync("mcp_service.js", "@modelcontextprotocol/sdk");
        await using var agent = await pico.ExposeAsync("mcp", service.Port, "?host=local");

        Assert.Equal([$"{service.Port}"], await SessionClients.NodeAsync("mcp", pico.Url("mcp"), 1, pico.Certificate));
        (await pico.CurlAsync("mcp-bare", "/mcp")).Succeeded(403);
    }

    [Fact(Timeout = 180_000)]
    public async Task BlazorServer_WithAndWithoutACookie_CountsClicks()
    {
        await using var service = await BlazorApp.StartAsync("only");
        await using var agent = await pico.ExposeAsync("blazor", service.Port, "?session=cookie");
        await using var bare = await Tab.OpenAsync(browser, pico.Url("blazor-bare"));
        await using var kept = await Tab.OpenAsync(browser, pico.Url("blazor"));

        foreach (var tab in new[] { bare, kept })
        {
            Assert.Equal(await BlazorApp.ClickAsync(tab), await BlazorApp.ClickAsync(tab));
            await tab.ReceivesAsync(); // it has not fallen back to polling
        }

        Assert.Contains(await kept.Page.Context.CookiesAsync(), cookie => cookie is { Name: "pico-blazor", Secure: true, HttpOnly: true });
    }

    [Theory(Timeout = 180_000)]
    [InlineData("dav", "", "--http1.1")]
    [InlineData("dav-local", "?host=local", "--http2")]
    public async Task WebDav_BehindHttps_MovesCopiesAndRedirects(string endpoint, string settings, string version)
    {
        using var folder = new TempFolder();
        var port = Ports.Free();
        await using var apache = await StartApacheAsync(folder, port);
        await using var agent = await pico.ExposeAsync(endpoint, port, settings);

        (await SendAsync("MKCOL", "/notes/")).Succeeded(201);
        (await SendAsync("PUT", "/a", "--data", "text")).Succeeded(201);
        (await SendAsync("COPY", "/a", "-H", $"Destination: {pico.Url(endpoint, "/b")}")).Succeeded(201);
        (await SendAsync("MOVE", "/b", "-H", $"Destination: {pico.Url(endpoint, "/notes/c%20d").AbsoluteUri}")).Succeeded(201);

        Assert.Equal("text", (await SendAsync("GET", "/notes/c%20d")).Succeeded().Text);
        (await SendAsync("GET", "/b")).Succeeded(404);
        Assert.Equal([pico.Url(endpoint, "/notes/").AbsoluteUri], (await SendAsync("GET", "/notes")).Succeeded(301).Header("location"));

        Task<CurlResponse> SendAsync(string method, string path, params string[] options) => pico.CurlAsync(endpoint, path, [version, "-X", method, .. options]);
    }

    [Fact(Timeout = 180_000)]
    public async Task Browser_AtAPortWithTokens_GetsInByBasicAndByPreflight()
    {
        using var folder = new TempFolder();
        using var issuer = new TokenIssuer("key");
        await using var closed = new HttpsServer { Options = ["--proxy.auth.public-key-files", folder.Write("key.pem", TokenIssuer.Pem(issuer))] };
        await closed.InitializeAsync();
        await using var blazor = await BlazorApp.StartAsync("only");
        await using var api = await WebService.StartAsync(
            app =>
            {
                app.UseCors(cors => cors.AllowAnyOrigin().AllowAnyHeader());
                app.MapGet("/", () => "data");
            },
            services: services => services.AddCors());
        await using var pageAgent = await closed.ExposeAsync("page", blazor.Port, "?access=basic");
        await using var apiAgent = await closed.ExposeAsync("api", api.Port, "?access=preflight");

        await using var tab = await Tab.OpenAsync(browser, closed.Url("page"), new() { Username = "anybody", Password = Token("page") });
        await BlazorApp.ClickAsync(tab);
        await tab.ReceivesAsync();

        Assert.Equal("data", await FetchAsync("api"));
        Assert.Equal("refused", await FetchAsync("api-bare"));
        (await closed.CurlAsync("page", "/")).Succeeded(401);

        string Token(string endpoint) => issuer.Mint(TimeSpan.FromHours(1), endpoint);

        // From a tab without a login: in the other, Playwright intercepts requests and may answer preflights itself.
        async Task<string> FetchAsync(string endpoint)
        {
            await using var other = await Tab.OpenAsync(browser, new($"http://127.0.0.1:{api.Port}/"));
            return await other.Page.EvaluateAsync<string>(
                $"token => fetch('{closed.Url(endpoint)}', {{ headers: {{ authorization: 'Bearer ' + token }} }}).then(r => r.text(), () => 'refused')", Token(endpoint));
        }
    }

    private static async Task<BackgroundProcess> StartApacheAsync(TempFolder folder, int port)
    {
        string[] modules = ["mpm_event", "authz_core", "dav", "dav_fs", "dir"];
        var configuration = folder.Write("apache.conf", $"""
            {string.Join('\n', modules.Select(m => $"LoadModule {m}_module /usr/lib/apache2/modules/mod_{m}.so"))}
            ServerName localhost
            Listen 127.0.0.1:{port}
            User nobody
            Group nogroup
            PidFile apache.pid
            ErrorLog error.log
            DavLockDB locks
            DocumentRoot {Directory.CreateDirectory(folder.File("files")).FullName}
            <Location />
              Dav On
            </Location>
            """);
        if (Environment.IsPrivilegedProcess)
            (await Command.RunAsync(new("chown", "coreutils"), "-R", "nobody", folder.Path)).Succeeded();
        var apache = BackgroundProcess.Start(Tool.Apache.Require(), ["-X", "-d", folder.Path, "-f", configuration]);
        await apache.WaitUntilAsync("Apache listens", () => TcpProbe.Listens(port));
        return apache;
    }
}
