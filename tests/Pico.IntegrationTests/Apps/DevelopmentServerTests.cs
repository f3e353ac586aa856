using System.Security.Cryptography;
using Pico.IntegrationTests.Fixtures;
using Pico.IntegrationTests.Page;

namespace Pico.IntegrationTests.Apps;

/// <summary>Programs that refuse names which they do not know, in a browser, with the settings of docs/applications.md.</summary>
[Collection(nameof(Alone))]
public sealed class DevelopmentServerTests(HttpsServer pico, Browser browser) : IClassFixture<HttpsServer>, IDisposable
{
    // Below node_modules' folder, so that a project finds its packages.
    private readonly TempFolder _project = new(AppContext.BaseDirectory);
    private readonly TempFolder _home = new();
    private readonly int _port = Ports.Free();

    [Fact(Timeout = 240_000)]
    public async Task Vite_WithHostLocal_ReloadsHot()
    {
        _project.Write("index.html", """<!doctype html><body><script type="module" src="/main.js"></script>""");
        _project.Write("main.js", "document.body.textContent = 'first draft'; import.meta.hot.accept();");
        await using var vite = await StartNodeAsync("vite", "bin/vite.js", "--port", $"{_port}");
        await using var agent = await pico.ExposeAsync("vite", _port, "?host=local&forwarded=address");
        await using var tab = await Tab.OpenAsync(browser, pico.Url("vite"));

        await tab.ReceivesAsync("connected");
        await AssertReloadsHotAsync(tab, "main.js");
        (await pico.CurlAsync("vite-bare", "/")).Succeeded(403);
    }

    [Fact(Timeout = 240_000)]
    public async Task WebpackDevServer_WithHostLocal_ReloadsHot()
    {
        _project.Write("public/index.html", """<!doctype html><body><script src="/main.js"></script>""");
        _project.Write("src/index.js", "document.body.textContent = 'first draft'; module.hot.accept();");
        // It writes its own port into the page's script, where no proxy can correct it.
        await using var webpack = await StartNodeAsync(
            "webpack-cli", "bin/cli.js", "serve", "--mode", "development", "--host", "127.0.0.1", "--port", $"{_port}", "--client-web-socket-url", "auto://0.0.0.0:0/ws");
        await using var agent = await pico.ExposeAsync("webpack", _port, "?host=local");
        await using var tab = await Tab.OpenAsync(browser, pico.Url("webpack"));

        await tab.ReceivesAsync("hash");
        await AssertReloadsHotAsync(tab, "src/index.js");
        (await pico.CurlAsync("webpack-bare", "/")).Succeeded(403);
    }

    [Fact(Timeout = 240_000)]
    public async Task Next_WithHostLocal_ReloadsHotAndRunsServerActions()
    {
        _project.Write("app/layout.js", "export default function Layout({ children }) { return <html><body>{children}</body></html>; }");
        _project.Write("app/actions.js", "'use server'; export async function act() { return 'done'; }");
        _project.Write("app/page.js", """
            'use client';
            import { useEffect, useState } from 'react';
            import { act } from './actions';
            export default function Page() {
              const [result, setResult] = useState();
              useEffect(() => { window.hydrated = true; }, []);
              return <><button id="act" onClick={() => act().catch(String).then(setResult)}>first draft</button>{result && <p id="result">{result}</p>}</>;
            }
            """);
        await using var next = await StartNodeAsync("next", "dist/bin/next", "dev", "--hostname", "127.0.0.1", "--port", $"{_port}");
        await using var agent = await pico.ExposeAsync("next", _port, "?host=local");
        Assert.True((await pico.CurlAsync("next", "/")).Status == 200, next.Log);
        await using var tab = await Tab.OpenAsync(browser, pico.Url("next"));

        await tab.ReceivesAsync("sync");
        // After an edit that comes sooner, Next loads the whole page again.
        await tab.SendsAsync("turbopack-subscribe");
        await tab.UntilAsync("window.hydrated");
        await AssertReloadsHotAsync(tab, "app/page.js");
        await tab.Page.ClickAsync("#act");
        Assert.True(await tab.Page.InnerTextAsync("#result") == "done", next.Log);
    }

    [Fact(Timeout = 240_000)]
    public async Task Jupyter_WithHostLocal_RunsACell()
    {
        var token = $"{Guid.NewGuid():N}";
        await using var jupyter = await StartJupyterAsync($"--IdentityProvider.token={token}");
        await using var agent = await pico.ExposeAsync("jupyter", _port, "?host=local");
        await using var tab = await Tab.OpenAsync(browser, pico.Url("jupyter", $"/notebooks/sum.ipynb?token={token}"));

        await AssertRunsACellAsync(tab);
        (await pico.CurlAsync("jupyter-bare", $"/api/contents?token={token}")).Succeeded(403);
    }

    [Fact(Timeout = 240_000)]
    public async Task Jupyter_WithAPassword_RunsACellBehindAccessBasic()
    {
        using var issuer = new TokenIssuer("key");
        await using var closed = new HttpsServer { Options = ["--proxy.auth.public-key-files", _home.Write("key.pem", TokenIssuer.Pem(issuer))] };
        await closed.InitializeAsync();
        var hash = Convert.ToHexStringLower(SHA256.HashData("secretsalt"u8));
        await using var jupyter = await StartJupyterAsync($"--PasswordIdentityProvider.hashed_password=sha256:salt:{hash}");
        await using var agent = await closed.ExposeAsync("jupyter", _port, "?host=local&forwarded=address&access=basic");
        var token = issuer.Mint(TimeSpan.FromHours(1), "jupyter");
        await using var tab = await Tab.OpenAsync(browser, closed.Url("jupyter", "/notebooks/sum.ipynb"), new() { Username = "anybody", Password = token });

        await tab.Page.FillAsync("#password_input", "secret");
        await tab.Page.ClickAsync("#login_submit");

        await AssertRunsACellAsync(tab);
    }

    public void Dispose()
    {
        _project.Dispose();
        _home.Dispose();
    }

    private static async Task AssertRunsACellAsync(Tab tab)
    {
        // The page drops a cell that is run before its kernel is there.
        await tab.UntilAsync("window.jupyterapp?.shell.currentWidget?.sessionContext?.kernelDisplayStatus === 'idle'");
        await tab.Page.ClickAsync(".jp-CodeCell .cm-content");
        await tab.Page.Keyboard.PressAsync("Shift+Enter");

        await tab.ShowsAsync("it is 42");
        await tab.ReceivesAsync();
    }

    private Task<BackgroundProcess> StartJupyterAsync(string login)
    {
        var program = Path.Combine(Repository.Root, "artifacts/tools/jupyter/bin/jupyter-notebook");
        if (!File.Exists(program))
            throw Tool.Lacking("Jupyter is not installed: tests/tools");
        _project.Write("sum.ipynb", """
            {
              "nbformat": 4, "nbformat_minor": 5, "metadata": { "kernelspec": { "name": "python3", "display_name": "Python 3" } },
              "cells": [{ "id": "a", "cell_type": "code", "metadata": {}, "execution_count": null, "outputs": [], "source": "print('it is', 6 * 7)" }]
            }
            """);
        return StartAsync(
            program, "--no-browser", "--allow-root", $"--port={_port}", "--expose-app-in-browser",
            "--LabApp.extension_manager=readonly", "--LabApp.news_url=None", "--LabApp.check_for_updates_class=jupyterlab.NeverCheckForUpdate", login);
    }

    private async Task AssertReloadsHotAsync(Tab tab, string file)
    {
        await tab.ShowsAsync("first draft");
        await tab.Page.EvaluateAsync("window.kept = true");

        var source = await File.ReadAllTextAsync(_project.File(file));
        var shown = tab.ShowsAsync("second draft");
        // Next misses an edit that comes while the page subscribes. It sends a later one only if the compiled code differs, so each has its own text.
        for (var edit = 1; !shown.IsCompleted; edit++)
        {
            var edited = source.Replace("first draft", $"second draft {edit}", StringComparison.Ordinal);
            // In one step, or the program may build a file that is half written.
            File.Move(_project.Write("edited", edited), _project.File(file), overwrite: true);
            await shown.WaitAsync(TimeSpan.FromSeconds(10), TimeProvider.System).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        }

        await shown;
        Assert.True(await tab.Page.EvaluateAsync<bool>("window.kept === true"), "The whole page was loaded again.");
    }

    private Task<BackgroundProcess> StartNodeAsync(string package, string script, params string[] arguments)
    {
        _project.Write("package.json", "{}");
        return StartAsync(
        [
            "CI=true", // else Vite ends with its standard input
            "NEXT_TELEMETRY_DISABLED=1", "NEXT_IGNORE_INCORRECT_LOCKFILE=1", $"NODE_OPTIONS=--require \"{AppContext.BaseDirectory}Peers/no_fetch.js\"",
            Tool.Node.Require(), Path.Combine(NodeService.Require(package), script), .. arguments,
        ]);
    }

    // Without the user's variables and home, where these programs would find settings.
    private async Task<BackgroundProcess> StartAsync(params string[] command)
    {
        var process = BackgroundProcess.Start("env", ["--ignore-environment", "--chdir", _project.Path, "PATH=/usr/bin:/bin", $"HOME={_home.Path}", .. command]);
        await Eventually.TrueAsync("the program listens", TimeSpan.FromSeconds(120), () => process.HasExited || TcpProbe.Listens(_port));
        Assert.False(process.HasExited, process.Log);
        return process;
    }
}
