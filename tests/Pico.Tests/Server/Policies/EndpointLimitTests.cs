using Microsoft.AspNetCore.Http;
using Pico.Server.Admin.Status;
using Pico.Tests.Fixtures.Server;

namespace Pico.Tests.Server.Policies;

public sealed class EndpointLimitTests
{
    private readonly TaskCompletionSource _goOn = new(TaskCreationOptions.RunContinuationsAsynchronously);

    [Theory]
    [MemberData(nameof(Site.Ways), MemberType = typeof(Site))]
    public async Task IdleTimeout_OfTheOwner_OutlastsTheServersAtAnotherNode(string way)
    {
        await using var site = await Site.StartAsync(way, nodes: 2, o => o.Proxy.IdleTimeout = TimeSpan.FromSeconds(2));
        var port = await site.AddServiceAsync("last", HoldAsync);
        await site.AddAgentAsync("patient?idle-timeout=30m", port);
        await site.AddAgentAsync("usual", port);
        using var patient = await site.OpenAsync(1, "GET patient");

        await Assert.ThrowsAsync<HttpRequestException>(() => site.AskAsync("GET usual"));
        _goOn.SetResult();

        Assert.Equal("first last", await patient.Content.ReadAsStringAsync());
        Assert.Contains(new EndpointSetting("idle-timeout", "30m", "agent"), await site.SettingsAsync("patient"));
        Assert.Contains(new EndpointSetting("idle-timeout", "2s", "proxy.idle-timeout"), await site.SettingsAsync("usual"));
    }

    [Theory]
    [InlineData(1, 5, "agent")]
    [InlineData(1, 0, "agent")]
    [InlineData(5, 1, "proxy.max-requests-per-endpoint")]
    public async Task MaxStreams_OfOwnerAndServer_TheLowerHolds(int owners, int servers, string source)
    {
        await using var site = await Site.StartAsync(nodes: 2, configure: o => o.Proxy.Limits.RequestsPerEndpoint = servers);
        await site.AddAgentAsync($"web?max-streams={owners}", await site.AddServiceAsync("last", HoldAsync));
        using var first = await site.OpenAsync(1, "GET web");

        Assert.Equal("503 overloaded", (await site.AskAsync("GET web")).Outcome);

        _goOn.SetResult();
        await Eventually.TrueAsync(async () => (await site.AskAsync("GET web")).Status == 200);
        Assert.Contains(new EndpointSetting("max-streams", "1", source), await site.SettingsAsync("web"));
    }

    private async Task HoldAsync(HttpContext context)
    {
        await context.Response.WriteAsync("first ");
        await _goOn.Task.WaitAsync(context.RequestAborted);
    }
}
