using System.Text.RegularExpressions;
using Pico.Model;
using Pico.Server.Admin.Fleet.Reports;
using Pico.Server.Auth;
using Pico.Tests.Fixtures.Auth;
using Pico.Tests.Fixtures.Server;

namespace Pico.Tests.Server.Admin.Fleet.Reports;

/// <summary>A certificate that the ingress has replaced does not outvote the present one.</summary>
public sealed class CertificateWitnessesTests
{
    private readonly TestClock _clock = new();
    private readonly CertificateWitnesses _witnesses;

    public CertificateWitnessesTests() => _witnesses = new(_clock);

    [Fact]
    public async Task Agent_ThatRenewsItsToken_IsNotOutvotedByItsFormerTokens()
    {
        await using var server = await TestServer.StartAsync(options => options.Upstream.Auth.Secret = TokenMint.Secret);
        var now = PacedClock.Shared.GetUtcNow();
        foreach (var (i, days) in Enumerable.Repeat(5, 3).Append(90).Index())
        {
            await using var agent = await TestAgent.ConnectAsync(
                server, new() { Id = $"agent-{i}", Name = "test", Software = "test/1" },
                token: TokenMint.Create("HS256", now, lifetime: TimeSpan.FromHours(1 + i)),
                configure: socket => socket.SetRequestHeader("Pico-Certificate-End", $"{now.AddDays(days).ToUnixTimeSeconds()}"));

            using var response = await server.AdminAsync("/metrics");
            var remaining = Regex.Match(await response.Content.ReadAsStringAsync(TestContext.Current.CancellationToken), @"port=""ingress""\} (\d+)");
            Assert.Equal(days, Math.Round(TimeSpan.FromSeconds(long.Parse(remaining.Groups[1].Value, provider: null)).TotalDays));
        }
    }

    [Fact]
    public void Tunnels_ThatAdoptNewTokens_KeepOneVote_UntilTheyEnd()
    {
        See(endsOnDay: 90, "0", "0");
        for (var i = 0; i < 1000; i++)
        {
            _witnesses.MoveTunnel(Secret($"{i}"), Secret($"{i + 1}"));
            _witnesses.MoveTunnel(Secret($"{i}"), Secret($"{i + 1}"));
        }

        Assert.Equal(1, Assert.Single(_witnesses.CountVotes()).Witnesses);
        Leave("1000");
        _clock.Advance(TimeSpan.FromMinutes(1));
        Assert.Equal(90, EndDay());
        Leave("1000");
        _clock.Advance(TimeSpan.FromMinutes(1));
        Assert.Null(EndDay());
    }

    [Fact]
    public void Customers_ThatHaveLeft_LoseTheirVotes_ButNotWhileTheyReconnect()
    {
        See(endsOnDay: 5, "a", "b");
        Leave("a", "b");
        See(endsOnDay: 90, "c");
        Assert.Equal(5, EndDay());

        _clock.Advance(TimeSpan.FromMinutes(1));

        Assert.Equal(90, EndDay());
        Leave("c");
        _clock.Advance(TimeSpan.FromMinutes(1));
        Assert.Null(EndDay());
    }

    [Fact]
    public void Customers_ThatAnEndedCertificateKeepsOut_StillOutvoteOneBehindItsOwnProxy()
    {
        See(endsOnDay: 5, "a", "b");
        See(endsOnDay: 90, "proxied");
        _clock.Advance(TimeSpan.FromDays(6));
        Leave("a", "b");
        _clock.Advance(TimeSpan.FromHours(2));

        Assert.Equal(5, EndDay());
    }

    [Fact]
    public void Tunnels_ThatOutlastSeveralRenewals_DoNotBringTheFirstCertificateBack_ButARollbackDoes()
    {
        See(endsOnDay: 5, "a", "b", "c");
        for (var day = 60; day <= 360; day += 60)
        {
            See(day, "c");
            Assert.Equal(day, EndDay());
        }

        See(endsOnDay: 5, "a");

        Assert.Equal(5, EndDay());
    }

    [Fact]
    public void Agents_ThatShareASubject_OutvoteOneBehindItsOwnProxy()
    {
        for (var i = 1; i <= 3; i++)
            Connect(VerifiedToken.Anonymous with { Principal = "fleet", Fingerprint = $"{i}" }, $"192.0.2.{i}", endsOnDay: i < 3 ? 5 : 90);

        Assert.Equal(5, EndDay());
    }

    private static VerifiedToken Secret(string customer) => VerifiedToken.Anonymous with { Customer = customer, Fingerprint = customer };

    private void See(int endsOnDay, params string[] customers)
    {
        _clock.Advance(TimeSpan.FromSeconds(1));
        foreach (var customer in customers)
            Connect(Secret(customer), "192.0.2.1", endsOnDay);
    }

    private void Connect(VerifiedToken token, string host, int endsOnDay)
    {
        _witnesses.Record(token, host, _clock.Start.AddDays(endsOnDay));
        _witnesses.CountTunnel(token, +1);
    }

    private void Leave(params string[] customers) => Array.ForEach(customers, customer => _witnesses.CountTunnel(Secret(customer), -1));

    private int? EndDay() => (ClusterHealth.IngressEnd(_witnesses.CountVotes()) - _clock.Start)?.Days;
}
