using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Page;

/// <summary>Whatever goes wrong with a token, the page says so, and offers a way to sign in.</summary>
[Slow]
public sealed class SignInPageTests(Browser browser)
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    [Fact]
    public async Task Token_ThatIsDamagedOrForgotten_LeadsToTheDialog_WithoutData()
    {
        using var folder = new TempFolder();
        using var issuer = new TokenIssuer("key-1");
        await using var pico = await Deployment.StartAsync("orders/9", ["--admin.auth.jwks-file", folder.Write("keys.json", TokenIssuer.Jwks(issuer))]);
        await using var page = await browser.OpenAsync(pico.Server.Admin, expected: "status of 4");
        var token = issuer.Mint(TimeSpan.FromMinutes(10), "*");
        await page.ShowsAsync("#sign-in[open]:has(#sign-in-refusal[hidden])", Patience);

        (string Typed, string Refusal)[] mistakes =
            [($"{token[..20]}…", "Copy it again"), ("   ", "is empty"), ($"{token}\u200b", "invisible"), (new('a', 100_000), "too long")];
        foreach (var (typed, refusal) in mistakes)
        {
            await EnterAsync(typed);
            await page.ShowsAsync($"#sign-in[open] [role=alert]:has-text('{refusal}')", Patience);
            await page.Page.ReloadAsync();
            await page.ShowsAsync($"#sign-in[open] [role=alert]:has-text('{refusal}')", Patience);
        }

        await page.AssertIsAccessibleAsync("a refused token");
        await EnterAsync($" {token} ");
        await page.ShowsAsync("#endpoints tr:has-text('orders')", Patience);
        await page.Page.ClickAsync("#sign-out");
        await page.ShowsAsync("#sign-in[open]", Patience);
        for (var i = 0; i < 3; i++)
        {
            await page.Page.Keyboard.PressAsync("Escape");
            await page.ShowsAsync("#sign-in[open]", Patience);
        }

        Assert.DoesNotContain("orders", await page.Page.ContentAsync(), StringComparison.Ordinal);
        Assert.DoesNotContain("No status", await page.Page.InnerTextAsync("body"), StringComparison.Ordinal);
        await EnterAsync(token);
        await page.ShowsAsync("#endpoints tr:has-text('orders')", Patience);
        page.AssertIsClean();

        async Task EnterAsync(string text)
        {
            await page.Page.FillAsync("#token", text);
            await page.Page.Keyboard.PressAsync("Enter");
        }
    }

    [Fact]
    public async Task Token_IsRefusedInASentence_IsAcceptedWithItsScheme_AndOnceForgottenOpensNoDetails()
    {
        using var folder = new TempFolder();
        using var issuer = new TokenIssuer("key-1");
        await using var pico = await Deployment.StartAsync("orders/9", ["--admin.auth.jwks-file", folder.Write("keys.json", TokenIssuer.Jwks(issuer))]);
        await using var page = await browser.OpenAsync(pico.Server.Admin, expected: "401");
        await page.Page.FillAsync("#token", "nonsense");
        await page.Page.Keyboard.PressAsync("Enter");
        await page.ShowsAsync("#sign-in[open] #sign-in-refusal", Patience);
        Assert.Matches(@"^The server refused the token: .*[^.]\.$", await page.Page.InnerTextAsync("#sign-in-refusal"));

        await page.Page.FillAsync("#token", $"Bearer {issuer.Mint(TimeSpan.FromMinutes(10), "*")}");
        await page.Page.Keyboard.PressAsync("Enter");
        await page.Page.ClickAsync("#endpoints a:text-is('orders')");
        await page.Page.ClickAsync("#details-close");
        await page.Page.ClickAsync("#sign-out");
        await page.ShowsAsync("#sign-in[open]", Patience);

        // This listener runs after the page's own.
        await page.Page.EvaluateAsync("() => new Promise((resolve) => { addEventListener('hashchange', () => resolve()); history.back(); })");

        Assert.EndsWith("#/endpoints/orders", await page.Page.EvaluateAsync<string>("location.hash"), StringComparison.Ordinal);
        Assert.False(await page.Page.IsVisibleAsync("#details"));
        page.AssertIsClean();
    }

    [Theory]
    [InlineData("text/html", "<h1>Log in</h1>", "The response is not from Pico")]
    [InlineData("application/json", "{}", "The page cannot show")]
    [InlineData("application/json", "{", "The page cannot show")]
    public async Task Response_ThatThePageCannotRead_IsNamed_UntilAGoodOneComes(string type, string body, string expected)
    {
        await using var server = await ServerProcess.StartAsync();
        await using var page = await browser.OpenAsync(server.Admin);
        await page.Page.RouteAsync(url => new Uri(url).AbsolutePath == "/status", route => route.FulfillAsync(new() { ContentType = type, Body = body }));

        await page.Page.ReloadAsync();

        await page.ShowsAsync($"#problem:has-text('{expected}')", Patience);
        await page.Page.UnrouteAllAsync();
        await page.ShowsAsync("body:has(#problem[hidden]) #connection:has-text('Live')", Patience);
    }
}
