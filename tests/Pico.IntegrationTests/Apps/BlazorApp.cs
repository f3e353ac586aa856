using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Components;
using Microsoft.AspNetCore.Components.Rendering;
using Microsoft.AspNetCore.Components.Web;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Apps;

/// <summary>A Blazor Server application with a counter. Replicas share nothing, not even keys.</summary>
[Route("/")]
public sealed class BlazorApp : ComponentBase
{
    // It names an icon, since the browser's request for one could bring another cookie.
    private const string Head = """<!doctype html><base href="/"><link rel="icon" href="data:,"><body>""";

    // As in Blazor's template, a page whose circuit is gone is loaded anew.
    private const string Scripts = """
        <div id="components-reconnect-modal"></div>
        <script>
          var away = false, reconnects = 0;
          document.getElementById('components-reconnect-modal').addEventListener('components-reconnect-state-changed', ({ detail }) => {
            away = detail.state !== 'hide';
            if (!away) reconnects++;
            if (detail.state === 'rejected') location.reload();
          });
        </script>
        <script src="/blazor.web.js"></script>
        """;

    internal static Task<WebService> StartAsync(string replica) => WebService.StartAsync(
        app =>
        {
            app.UseAntiforgery();
            app.MapGet("/blank", () => Results.Content(Head, "text/html"));
            app.MapGet("/replica", () => replica);
            app.MapGet("/blazor.web.js", () => Results.File(Path.Combine(AppContext.BaseDirectory, "Peers", "blazor.web.js"), "text/javascript"));
            app.MapRazorComponents<BlazorApp>().AddInteractiveServerRenderMode();
        },
        services: services =>
        {
            services.AddRazorComponents().AddInteractiveServerComponents();
            services.AddDataProtection().UseEphemeralDataProtectionProvider();
            services.AddCascadingValue(_ => replica);
        });

    /// <summary>Clicks until the server has counted it, and gives the circuit that did, as <c>REPLICA/ID</c>.</summary>
    internal static async Task<string> ClickAsync(Tab tab)
    {
        // A click is lost if the page has not yet noticed that its connection is gone.
        await tab.UntilAsync("""
            () => {
              const button = document.querySelector('button');
              if (!button || away) return false;
              window.before ??= button.textContent;
              if (button.textContent !== before) return delete window.before;
              if (window.clicked !== `${before} ${reconnects}`) button.click();
              window.clicked = `${before} ${reconnects}`;
            }
            """);
        return (await tab.Page.GetAttributeAsync("button", "id"))!;
    }

    protected override void BuildRenderTree(RenderTreeBuilder builder)
    {
        builder.AddMarkupContent(0, Head);
        builder.OpenComponent<Counter>(1);
        builder.AddComponentRenderMode(new InteractiveServerRenderMode(prerender: false));
        builder.CloseComponent();
        builder.AddMarkupContent(2, Scripts);
    }

    private sealed class Counter : ComponentBase
    {
        private readonly Guid _circuit = Guid.NewGuid();
        private int _count;

        [CascadingParameter]
        public string Replica { get; set; } = "";

        protected override void BuildRenderTree(RenderTreeBuilder builder)
        {
            builder.OpenElement(0, "button");
            builder.AddAttribute(1, "id", $"{Replica}/{_circuit}");
            builder.AddAttribute(2, "onclick", EventCallback.Factory.Create(this, () => _count++));
            builder.AddContent(3, _count);
            builder.CloseElement();
        }
    }
}
