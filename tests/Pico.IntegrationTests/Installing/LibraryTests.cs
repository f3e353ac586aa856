using System.IO.Compression;
using System.Reflection.PortableExecutable;
using Pico.IntegrationTests.AspNetCore;
using Pico.IntegrationTests.Docs;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Installing;

/// <summary>The package <c>Pico.AspNetCore</c> of a release, used outside the checkout.</summary>
[NeedsRelease]
public sealed class LibraryTests
{
    private const string Package = "Pico.AspNetCore.*.nupkg";

    [Fact]
    public async Task Package_HasReadmeDocsAndSymbols_AndShowsOnlyItsOwnTypes()
    {
        using var folder = ReleaseFolder.Copy(Package);

        await ZipFile.ExtractToDirectoryAsync(Directory.GetFiles(folder.Path).Single(), folder.Path);

        Assert.Contains("<readme>README.md</readme>", await File.ReadAllTextAsync(folder.File("Pico.AspNetCore.nuspec")), StringComparison.Ordinal);
        Assert.Equal(["Pico.AspNetCore.dll", "Pico.AspNetCore.xml"], Directory.GetFiles(folder.File("ref/net11.0")).Select(Path.GetFileName).Order());
        using var assembly = new PEReader(File.OpenRead(folder.File("lib/net11.0/Pico.AspNetCore.dll")));
        Assert.Contains(assembly.ReadDebugDirectory(), entry => entry.Type == DebugDirectoryEntryType.EmbeddedPortablePdb);
    }

    /// <summary>It runs the commands of the manual. Only the ports are others.</summary>
    [Fact]
    [Slow]
    public async Task NewWebApplication_AsTheManualSays_AnswersByTheTunnelAndAtItsUrl_AndAlsoWithoutAPort()
    {
        using var release = ReleaseFolder.Copy(Package);
        using var folder = new TempFolder();
        await using var server = await ServerProcess.StartAsync();
        var lines = DocumentedCommand.Of("docs/aspnetcore.md").ConvertAll(command => command.Text
            .Replace("localhost:8001", server.Upstream.Authority, StringComparison.Ordinal)
            .Replace("localhost:8000", server.Proxy.Authority, StringComparison.Ordinal));
        var exports = $"export RELEASE={release.Path} NUGET_PACKAGES={folder.File("cache")} no_proxy='*' UseSharedCompilation=false MSBUILDDISABLENODEREUSE=1";
        var url = new Uri($"http://127.0.0.1:{Ports.Free()}");
        Assert.Equal(6, lines.Count);
        var manual = await File.ReadAllTextAsync(Path.Combine(Repository.Root, "docs", "aspnetcore.md"));
        folder.Write("nuget.config", manual.Split("```xml\n")[1].Split("```")[0]);
        await Installed.RunAsync(folder, string.Join('\n', [exports, .. lines[..4]]));

        // A second machine has the committed files at another path, and neither the release nor the package cache.
        using var clone = new TempFolder();
        await Installed.RunAsync(clone, $"""
            {exports} NUGET_PACKAGES={clone.File("cache")}
            rm "$RELEASE"/*.nupkg
            cp --recursive {folder.File("nuget.config")} {folder.File("local-packages")} {folder.File("orders")} .
            rm --recursive orders/obj
            dotnet restore orders
            """);
        var origin = Assert.Single(Directory.GetFiles(clone.File("cache/pico.aspnetcore"), ".nupkg.metadata", SearchOption.AllDirectories));
        Assert.Contains(clone.File("local-packages"), await File.ReadAllTextAsync(origin), StringComparison.Ordinal);

        folder.Write("orders/Properties/launchSettings.json", $$"""{ "profiles": { "http": { "commandName": "Project", "applicationUrl": "{{url}}" } } }""");

        await using (var application = Run(lines[4].TrimEnd('&')))
        {
            await AskAsync(application);
            Assert.Equal("Hello World!", await Readiness.GetAsync(url));
        }

        url = new Uri($"http://127.0.0.1:{Ports.Free()}");
        await using var closed = Run($"bin/Debug/net11.0/orders --urls {url} --Pico:Server {server.Upstream} --Pico:OpenPorts false");
        await AskAsync(closed);
        Assert.False(TcpProbe.Listens(url.Port));
        Assert.DoesNotContain("Now listening", closed.Log, StringComparison.Ordinal);

        BackgroundProcess Run(string command) => BackgroundProcess.Start("bash", ["-c", $"{exports}; cd {folder.File("orders")}; exec {command}"]);

        async Task AskAsync(BackgroundProcess application)
        {
            await application.WaitUntilAsync(
                "it is registered", _ => Task.FromResult(application.Log.Contains("Registered orders", StringComparison.Ordinal)), 5 * TunneledApp.Patience);
            Assert.Equal("Hello World!", await Installed.RunAsync(folder, $"{exports}; {lines[5]}"));
        }
    }
}
