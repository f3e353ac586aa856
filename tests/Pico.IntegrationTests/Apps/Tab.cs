using System.Collections.Concurrent;
using Microsoft.Playwright;
using Pico.IntegrationTests.Page;

namespace Pico.IntegrationTests.Apps;

/// <summary>A page in a browser, with cookies of its own.</summary>
internal sealed class Tab : IAsyncDisposable
{
    private readonly ConcurrentQueue<string> _console = new();
    private readonly ConcurrentQueue<string> _received = new();
    private readonly ConcurrentQueue<string> _sent = new();

    private Tab(IPage page, Uri url)
    {
        Page = page;
        page.Console += (_, message) => _console.Enqueue(message.Text);
        page.PageError += (_, error) => _console.Enqueue(error);
        page.WebSocket += (_, socket) =>
        {
            // On one machine a page could also reach its service past the tunnel, and Vite's tries to.
            if (new Uri(socket.Url).Authority != url.Authority)
                return;
            socket.FrameReceived += (_, frame) => _received.Enqueue(frame.Text ?? "");
            socket.FrameSent += (_, frame) => _sent.Enqueue(frame.Text ?? "");
        };
    }

    public IPage Page { get; }

    public static async Task<Tab> OpenAsync(Browser browser, Uri url, HttpCredentials? login = null)
    {
        var tab = new Tab(await browser.NewPageAsync(login), url);
        await tab.Page.GotoAsync(url.AbsoluteUri);
        return tab;
    }

    /// <summary>Waits until an expression of JavaScript is true, also across reloads.</summary>
    public Task UntilAsync(string expression) => ExplainAsync(expression, Page.WaitForFunctionAsync(expression, null, new() { PollingInterval = 100 }));

    /// <summary>Waits until the page has <paramref name="text"/>.</summary>
    public Task ShowsAsync(string text) => ExplainAsync(text, Page.GetByText(text).First.WaitForAsync());

    /// <summary>Waits until a WebSocket through the tunnel has brought a message with <paramref name="text"/>.</summary>
    public Task ReceivesAsync(string text = "") => HoldsAsync(_received, text);

    /// <summary>Waits until the page has sent a message with <paramref name="text"/> on a WebSocket through the tunnel.</summary>
    public Task SendsAsync(string text) => HoldsAsync(_sent, text);

    public async ValueTask DisposeAsync() => await Page.Context.DisposeAsync();

    private Task HoldsAsync(ConcurrentQueue<string> messages, string text) => ExplainAsync(
        $"a WebSocket's message {text}",
        Eventually.TrueAsync(text, TimeSpan.FromSeconds(90), () => messages.Any(m => m.Contains(text, StringComparison.Ordinal))));

    private async Task ExplainAsync(string what, Task wait)
    {
        try
        {
            await wait;
        }
        catch (TimeoutException)
        {
            Assert.Fail($"Waited in vain for {what}\nThe page: {await Page.InnerTextAsync("body")}\nIts console: {string.Join('\n', _console)}");
        }
    }
}
