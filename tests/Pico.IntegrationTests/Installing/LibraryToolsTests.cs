using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Installing;

/// <summary>The package <c>Pico.AspNetCore</c> of a release, under the tools that start an application during development.</summary>
[NeedsRelease]
public sealed class LibraryToolsTests
{
    private const string Project = """
        <Project Sdk="Microsoft.NET.Sdk.Web">
          <PropertyGroup>
            <TargetFramework>net11.0</TargetFramework>
            <ImplicitUsings>enable</ImplicitUsings>
          </PropertyGroup>
          <ItemGroup>
            <PackageReference Include="Pico.AspNetCore" Version="*-*" />
            <PackageReference Include="Microsoft.AspNetCore.Mvc.Testing" Version="11.0.1" />
            <PackageReference Include="Microsoft.AspNetCore.OpenApi" Version="11.0.1" />
            <PackageReference Include="Microsoft.Extensions.ApiDescription.Server" Version="11.0.1" />
          </ItemGroup>
        </Project>
        """;

    // The application contains its own browser test, which saves a second build.
    private const string Program = """
        using Microsoft.AspNetCore.Mvc.Testing;
        using Pico.AspNetCore;

        if (args is ["test"])
        {
            await TestAsync();
            return;
        }

        var builder = WebApplication.CreateBuilder(args);
        builder.WebHost.ListenOnPico("orders");
        if (builder.Configuration["misplaced"] is not null)
            builder.WebHost.UseKestrel();
        builder.Services.AddOpenApi();
        var app = builder.Build();
        var pico = app.Services.GetRequiredService<IPicoListener>();
        app.MapGet("/orders", () => $"tunnel: {pico.State.Status}");
        app.Lifetime.ApplicationStarted.Register(() => File.WriteAllText(builder.Configuration["STATUS_FILE"]!, $"{pico.State.Status}"));
        await app.StartAsync();
        if (builder.Configuration["connect"] is null)
            await app.WaitForShutdownAsync();
        else
            await pico.WatchAsync().FirstAsync(state => state.Status == PicoStatus.Connected).AsTask().WaitAsync(TimeSpan.FromMinutes(1));

        static async Task TestAsync()
        {
            await using var factory = new WebApplicationFactory<Program>();
            factory.UseKestrel(0);
            factory.StartServer();
            using var browser = new HttpClient { BaseAddress = factory.ClientOptions.BaseAddress };
            Console.WriteLine(await browser.GetStringAsync("/orders"));
        }
        """;

    [Fact]
    [Slow(OnlyWaits = true)]
    public async Task Application_OpensNoTunnelForItsBuildOrItsTests_AndObeysItsDevelopersArgument()
    {
        using var release = ReleaseFolder.Copy("Pico.AspNetCore.*.nupkg");
        using var folder = new TempFolder();
        await using var server = await ServerProcess.StartAsync();
        var production = $"127.0.0.1:{Ports.Free()}";
        folder.Write("App.csproj", Project);
        folder.Write("Program.cs", Program);
        folder.Write("appsettings.json", $$"""{ "Urls": "http://127.0.0.1:0", "Pico": { "Servers": ["ws://{{production}}"] } }""");

        await RunAsync($"""
            downloaded=$(dotnet nuget locals global-packages --list | sed --quiet 's/.*global-packages: //p')
            dotnet restore --disable-build-servers --packages .cache --source {release.Path} --source "$downloaded"
            dotnet build --disable-build-servers --no-restore --output bin -p:RunAnalyzers=false
            """);
        Assert.Contains("/orders", await File.ReadAllTextAsync(folder.File("obj/App.json")), StringComparison.Ordinal);
        Assert.Equal("Stopped", await File.ReadAllTextAsync(folder.File("status")));

        Assert.Contains("tunnel: Stopped", await RunAsync("ASPNETCORE_TEST_CONTENTROOT_APP=$PWD bin/App test"), StringComparison.Ordinal);
        Assert.Contains("Call ListenOnPico after UseKestrel", await RunAsync("! bin/App --connect=1 --misplaced=1 2>&1"), StringComparison.Ordinal);
        Assert.DoesNotContain(production, await RunAsync($"bin/App --connect=1 --Pico:Server {server.Upstream}"), StringComparison.Ordinal);

        Task<string> RunAsync(string commands) => Installed.RunAsync(folder, $"ulimit -c 0; export no_proxy='*' STATUS_FILE=$PWD/status\n{commands}");
    }
}
