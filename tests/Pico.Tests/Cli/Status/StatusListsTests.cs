using System.Text.Json.Nodes;
using Pico.Cli.Settings;
using Pico.Cli.Status;
using Pico.Model;
using Pico.Tests.Fixtures.Cli;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel.Protocol;

namespace Pico.Tests.Cli.Status;

/// <summary>What the lists of <c>pico status</c> are called, and what they show.</summary>
public sealed class StatusListsTests
{
    [Fact]
    public async Task Servers_IsAnotherNameForNodes()
    {
        await using var server = await TestServer.StartAsync();

        await server.ShowsAsync("servers", @"\ANODE +STATE.*\n\S+ +ready .*\n\z");
    }

    [Fact]
    public async Task Events_At120Columns_KeepTheirWholeMessages()
    {
        await using var scene = await FleetScene.StartAsync();
        await scene.LoseBoltAsync();
        var events = JsonNode.Parse(await scene.TextAsync("/status/events", node: 1))!;
        using var text = new StringWriter();

        new StatusTables(new Screen(text, 120, 40, HasColour: false), isWide: false, PacedClock.Shared).Write(StatusSection.Events, events);

        Assert.Contains($"{text}".Split('\n'), line => line.Length > 120);
        Assert.All(events["items"]!.AsArray(), item => Assert.Contains($"{item!["message"]}".Trim(), $"{text}", StringComparison.Ordinal));
    }

    [Fact]
    public void Watch_OfLinesThatWrap_KeepsTheFirstOnTheScreen()
    {
        var screen = new Screen(TextWriter.Null, Width: 4, Height: 6, HasColour: false);

        Assert.Equal(["head", "", "wraps"], screen.TakeVisible(["head", "", "wraps", "wraps", "end"]));
    }

    [Fact]
    public async Task Customers_ByVersion_Have0_10After0_9()
    {
        await using var scene = await FleetScene.StartAsync();
        await using var acme = await ConnectAsync(0, "0.15.10");
        await using var bolt = await ConnectAsync(1, "0.15.9");

        await scene.Cluster[0].ShowsAsync("customers --sort version", @"\nbolt .*/0\.15\.9 .*\nacme .*/0\.15\.10 ");
        await scene.Cluster[0].ShowsAsync("customer bolt", @"warning: +An agent runs version 0\.15\.9, which is older");
        Assert.Null(AgentVersions.Explain(AgentVersions.Current));

        Task<TestAgent> ConnectAsync(int customer, string version) => TestAgent.ConnectAsync(
            scene.Cluster[0], new TunnelHello { Id = version, Name = "host", Software = $"pico-agent/{version}" },
            token: scene.Secrets.ElementAt(customer));
    }
}
