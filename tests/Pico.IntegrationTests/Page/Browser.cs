using Microsoft.Playwright;

namespace Pico.IntegrationTests.Page;

/// <summary>The distribution's Chromium, without a window; nothing is downloaded. One for all tests, started by the first that opens a page.</summary>
public sealed class Browser : IAsyncDisposable
{
    /// <summary>The names below it lead to loopback. Unlike <c>localhost</c>, no program trusts it.</summary>
    internal const string Domain = "pico.test";

    private readonly Lazy<Task<(IPlaywright Playwright, IBrowser Browser)>> _started = new(StartAsync);

    /// <summary>Opens the status page of a server.</summary>
    internal async Task<StatusPage> OpenAsync(Uri admin, ColorScheme scheme = ColorScheme.Light, int width = 1440, int height = 1000, string expected = "")
    {
        var context = await (await _started.Value).Browser.NewContextAsync(new() { ColorScheme = scheme, ViewportSize = new() { Width = width, Height = height } });
        context.SetDefaultTimeout(60_000); // it shares two cores with other tests
        return await StatusPage.OpenAsync(await context.NewPageAsync(), admin, expected);
    }

    /// <summary>Opens an empty tab with cookies of its own, which takes any certificate.</summary>
    internal async Task<IPage> NewPageAsync(HttpCredentials? login = null)
    {
        var context = await (await _started.Value).Browser.NewContextAsync(new() { IgnoreHTTPSErrors = true, HttpCredentials = login });
        context.SetDefaultTimeout(90_000);
        return await context.NewPageAsync();
    }

    public async ValueTask DisposeAsync()
    {
        if (!_started.IsValueCreated || !_started.Value.IsCompletedSuccessfully)
            return;
        var (playwright, browser) = await _started.Value;
        await browser.DisposeAsync();
        playwright.Dispose();
    }

    private static async Task<(IPlaywright Playwright, IBrowser Browser)> StartAsync()
    {
        var program = Tool.Chromium.Require();
        var playwright = await Playwright.CreateAsync();
        string[] arguments = ["--disable-gpu", "--no-proxy-server", $"--host-resolver-rules=MAP *.{Domain} 127.0.0.1"];
        return (playwright, await playwright.Chromium.LaunchAsync(new() { ExecutablePath = program, ChromiumSandbox = false, Args = arguments }));
    }
}
