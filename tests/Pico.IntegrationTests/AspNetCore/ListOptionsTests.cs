using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Pico.AspNetCore;

namespace Pico.IntegrationTests.AspNetCore;

/// <summary>A list that is set in several notations. In each case, a bar separates the configuration sources, and the last is the latest.</summary>
public sealed class ListOptionsTests
{
    [Theory]
    [InlineData("Servers:0=ws://a Servers:1=ws://b | Server=ws://c", "c", null)]
    [InlineData("Servers=ws://a,ws://b | SERVER=ws://c", "c", null)]
    [InlineData("Server=ws://a | Servers:0=ws://b", "b", null)]
    [InlineData("Servers=ws://a | Servers:0=ws://b", "b", null)]
    [InlineData("Servers= | Server=ws://b", "b", null)]
    [InlineData("Servers:0=ws://a Servers:1=ws://b | Servers:0=ws://c", "c b", null)]
    [InlineData("Servers:0=ws://a Servers:1=ws://b | Server=ws://c | Servers:0=ws://d", "d", null)]
    [InlineData("Endpoints:ID:Server=ws://a | Servers=ws://b", "a", null)]
    [InlineData("Endpoints:ID:Servers:0=ws://a | Endpoints:ID:Server=ws://b", "b", null)]
    [InlineData("Server=ws://a Servers:0=ws://b", "b", "Pico:Server is ignored")]
    [InlineData("Server=ws://a Servers:0=ws://b | Server=ws://c", "c", null)]
    [InlineData("Server=ws://a PathPrefixes=/x,/y | PathPrefixes:0=/z", "a /z", null)]
    [InlineData("Server=ws://a PathPrefixes:0=/x PathPrefixes:1=/y | PathPrefixes=/z", "a /z", null)]
    [InlineData("Server=ws://a PathPrefixes=/x PathPrefixes:0=/y", "a /x", "the array Pico:PathPrefixes is ignored")]
    // These started with 0.8.0 because it ignored the later source, and they must still start.
    [InlineData("Servers:0=ws://a | Server=", "a", null)]
    [InlineData("Server=ws://a PathPrefixes:0=/x | PathPrefixes=", "a /x", null)]
    [InlineData("Server=ws://a PathPrefixes=/x | PathPrefixes:0=y", "a /x", "has an invalid item")]
    [InlineData("Servers=ws://a | Servers:0=", "a", "has an invalid item")]
    public async Task List_ComesFromTheLatestSource(string sources, string expected, string? warning)
    {
        foreach (var isNested in new[] { false, true })
        {
            await using var app = Create(sources, isNested);

            await app.StartAsync(_ => { });

            var options = app.App.Services.GetRequiredService<IOptionsMonitor<PicoOptions>>().Get(app.Id);
            Assert.Equal(expected, string.Join(' ', options.Servers.Select(server => server.Host).Concat(options.PathPrefixes)));
            var warnings = app.Warnings.Where(text => text.StartsWith("Check Pico's configuration", StringComparison.Ordinal));
            if (warning is null)
                Assert.Empty(warnings);
            else
                Assert.Contains(warning, Assert.Single(warnings), StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task MistypedServer_DoesNotFallBackToTheEarlierSource()
    {
        await using var app = Create("Servers:0=ws://a | Server=wx://b", isNested: false);

        var failure = await Assert.ThrowsAsync<OptionsValidationException>(() => app.StartAsync(_ => { }));

        Assert.Contains("Pico:Server: \"wx://b\"", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task LaterServer_WithoutTls_DoesNotDropTheTlsOptionsInSilence()
    {
        await using var app = Create("Servers:0=wss://a CaFile=ca.pem | Server=ws://b", isNested: false);

        var failure = await Assert.ThrowsAsync<OptionsValidationException>(() => app.StartAsync(_ => { }));

        Assert.Contains("wss://", failure.Message, StringComparison.Ordinal);
    }

    private static TunneledApp Create(string sources, bool isNested)
    {
        var app = new TunneledApp(new("ws://localhost"), o => o.AutoStart = false);
        app.Builder.Configuration["Pico:Server"] = null;
        IConfigurationBuilder builder = isNested ? new ConfigurationBuilder() : app.Builder.Configuration;
        foreach (var source in sources.Replace("ID", app.Id, StringComparison.Ordinal).Split(" | "))
            builder.AddCommandLine([.. source.Split(' ').Select(setting => $"--Pico:{setting}")]);
        if (isNested)
            app.Builder.Configuration.AddConfiguration(builder.Build());
        return app;
    }
}
