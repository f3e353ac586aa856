using Pico.Core.Customers;
using Pico.Server.Admin.Fleet.Reports;
using Pico.Server.Auth;
using Pico.Tests.Fixtures.Auth;
using Pico.Tests.Fixtures.Cli;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel.Protocol;

namespace Pico.Tests.Cli.Status;

/// <summary>The status and the metrics warn of a credential in use that nobody renews, and of no other.</summary>
public sealed class ExpiringCredentialTests
{
    private const string Metric = "pico_expiring_credential_remaining_seconds";

    private static DateTimeOffset Now => PacedClock.Shared.GetUtcNow();

    [Fact]
    public async Task Secret_InItsLastThreeDays_IsAWarning_UntilTheNewOneIsInstalled()
    {
        await using var scene = await FleetScene.StartAsync();
        var (asked, holder, next) = (scene.Cluster[0], scene.Cluster[1], CustomerSecret.Create());
        var agent = await scene.ConnectAsync(1, "acme", "web", "db");
        await scene.ConnectAsync(1, "bolt", "web", "db");

        scene.Change("bolt", record => record with { Credentials = [record.Credentials[0] with { Expires = Now.AddHours(73) }] });
        scene.Change("acme", record => record with { Credentials = [record.Credentials[0] with { Expires = Now.AddHours(71) }] });
        await asked.ShowsAsync("all", @"\ncustomer acme +warning .*acme-host uses a secret that expires at 2.*pico invite --new-secret");
        scene.Change("acme", record => record with { Credentials = [.. record.Credentials, new(CustomerSecret.Hash(next))] });
        await asked.ShowsAsync("customers --cause credential_expiring", @"\ACUSTOMER.*\nacme +connected .*Ask the customer to install the new secret\.\n\z");
        Assert.Matches(@"^secret acme 25\d{4}$", Assert.Single(await holder.SeriesAsync(Metric)));

        await using var renewed = await TestAgent.ConnectAsync(holder, token: next);
        await agent.Tunnel.CloseAsync(TunnelError.None, "it restarts");

        await scene.CustomerAsync("acme", customer => customer is { Agents.Count: 1, Warnings: [] });
        Assert.Empty(await holder.SeriesAsync(Metric));
    }

    [Theory]
    [InlineData(168, 23, "other", "token tests")]
    [InlineData(168, 23, "acme-db", "customer acme")]
    [InlineData(168, 25, "other", null)]
    [InlineData(167, 1, "other", null)]
    public async Task Token_IsAWarning_OnlyInTheLastDayOfAWeekOrMore(int lifetimeHours, int hoursLeft, string endpoint, string? problem)
    {
        await using var scene = await FleetScene.StartAsync(options => options.Upstream.Auth.Secret = TokenMint.Secret);
        var token = TokenMint.Create(
            "HS256", Now.AddHours(hoursLeft - lifetimeHours), new { endpoints = new[] { endpoint } }, TimeSpan.FromHours(lifetimeHours));
        await using var agent = await TestAgent.ConnectAsync(scene.Cluster[1], token: token);
        Assert.Null(await agent.RegisterAsync(endpoint));

        var warning = $@"\n{problem} +warning .*uses a token that expires at 2.*Give the agent a new token\.";
        await scene.Cluster[0].ShowsAsync("all", $"{(problem is null ? "PROBLEM" : warning)}(?!(?s:.*)expires at)");
        Assert.Equal(problem is null ? 0 : 1, (await scene.Cluster[1].SeriesAsync(Metric)).Count);
    }

    // The API server extends the tokens that it mounts by default to a year.
    [Fact]
    public void ServiceAccountToken_HoweverLongLived_IsLeftToTheKubelet()
    {
        var token = VerifiedToken.Anonymous with { IssuedAt = Now.AddYears(-1), Expires = Now.AddHours(1) };

        Assert.Equal(token.Expires, OwnCredentials.ExpiryOfLongLived(token));
        Assert.Null(OwnCredentials.ExpiryOfLongLived(token with { Account = "shop/orders" }));
    }
}
