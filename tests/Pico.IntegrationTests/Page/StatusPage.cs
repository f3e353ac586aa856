using System.Collections.Concurrent;
using Deque.AxeCore.Commons;
using Microsoft.Playwright;

namespace Pico.IntegrationTests.Page;

/// <summary>The status page in a browser, and what the browser had to say about it.</summary>
internal sealed class StatusPage : IAsyncDisposable
{
    private const string FindSerious = """
        async () => (await axe.run(document, { resultTypes: ["violations"] })).violations
          .filter((v) => v.impact === "serious" || v.impact === "critical")
          .map((v) => `${v.id}, ${v.help}: ${v.nodes.map((n) => `${n.html} ${n.any.map((a) => a.message).join(" ")}`).join("; ")}`)
        """;

    private static readonly string Axe = new BundledAxeScriptProvider().GetScript();

    private readonly ConcurrentQueue<string> _complaints = new();

    private StatusPage(IPage page, Uri admin)
    {
        Page = page;
        page.Console += (_, message) =>
        {
            if (message.Type is "error" or "warning" && !IsExpected(message.Text))
                _complaints.Enqueue($"console: {message.Text}");
        };
        page.PageError += (_, error) => _complaints.Enqueue($"error: {error}");
        page.Request += (_, request) =>
        {
            if (new Uri(request.Url).Authority != admin.Authority)
                _complaints.Enqueue($"request to elsewhere: {request.Url}");
        };
    }

    /// <summary>What the page shows.</summary>
    public IPage Page { get; }

    /// <summary>What the browser logs of answers that the test means to get, such as 401.</summary>
    public string Expected { get; set; } = "";

    /// <summary>Opens it. <see cref="Expected"/> is set first, because the page sends its requests while it loads.</summary>
    public static async Task<StatusPage> OpenAsync(IPage page, Uri admin, string expected)
    {
        var opened = new StatusPage(page, admin) { Expected = expected };
        await page.GotoAsync(admin.ToString());
        return opened;
    }

    /// <summary>Waits until something is to be seen, for so long at the most; fails if it is not, and says what is.</summary>
    public async Task ShowsAsync(string selector, TimeSpan patience)
    {
        try
        {
            await Page.WaitForSelectorAsync(selector, new() { Timeout = (float)patience.TotalMilliseconds, State = WaitForSelectorState.Visible });
        }
        catch (TimeoutException exception)
        {
            Assert.Fail($"After {patience.TotalSeconds} s the page does not show {selector}: {exception.Message}\n{await Page.InnerTextAsync("body")}");
        }
    }

    /// <summary>Fails if the browser complained of anything, or asked anybody but the node.</summary>
    public void AssertIsClean() => Assert.True(_complaints.IsEmpty, string.Join('\n', _complaints));

    /// <summary>Fails if axe-core finds what is serious.</summary>
    public async Task AssertIsAccessibleAsync(string what)
    {
        // In the page itself, which has no frames: Deque's own RunAxe gathers their results in another page, and starting that takes most of the time.
        await Page.EvaluateAsync(Axe);
        Assert.Empty((await Page.EvaluateAsync<string[]>(FindSerious)).Select(found => $"{what}: {found}"));
    }

    public async ValueTask DisposeAsync() => await Page.Context.DisposeAsync();

    // A starved server answers 503, and the page tries again.
    private bool IsExpected(string text) =>
        text.Contains("status of 503", StringComparison.Ordinal) || (Expected.Length > 0 && text.Contains(Expected, StringComparison.Ordinal));
}
