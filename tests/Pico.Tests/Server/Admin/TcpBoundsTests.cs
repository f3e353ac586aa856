using System.Text.RegularExpressions;
using Pico.Model;
using Pico.Server.Relays.Outcomes;
using Pico.Tests.Fixtures.Auth;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Relaying;

namespace Pico.Tests.Server.Admin;

/// <summary>What is kept of failed and cut TCP connections has bounds.</summary>
public sealed class TcpBoundsTests
{
    [Fact]
    public async Task Series_OfMoreEndpointsThanAreToldApart_StayWithinTheStatedBound()
    {
        var records = new TestCustomers();
        for (var i = 0; i < (TcpSeries.MaxEndpoints / 10) + 1; i++)
            records.Add($"c{i}", string.Join(", ", Enumerable.Range(0, 10).Select(entry => $"{{name: db{entry}, protocol: TCP}}")));
        await using var server = await TestServer.StartAsync(options => options.Upstream.Auth.CustomerSource = records);

        using var response = await server.AdminAsync("/metrics");
        var page = await response.Content.ReadAsStringAsync(TestContext.Current.CancellationToken);

        Assert.Equal((8 * (TcpSeries.MaxEndpoints + 1)) + 1, Regex.Count(page, @"^pico_tcp_(failures|cuts)_total\{.* 0\b", RegexOptions.Multiline));
        Assert.Equal(8, Regex.Count(page, @"^pico_tcp_(failures|cuts)_total\{.*endpoint=""other""", RegexOptions.Multiline));
        Assert.DoesNotContain("otel_metric_overflow", page, StringComparison.Ordinal);
    }

    [Fact]
    public void Trouble_ThatPauses_IsOver_AndOneThatGoesOnOutlastsAFlood()
    {
        var clock = new TestClock();
        var troubles = new RecentTroubles(clock);
        troubles.Add("db", TcpWarnings.NodeLost, "", count: 12);
        clock.Advance(TcpWarnings.Memory);
        Assert.Empty(troubles.All);

        for (var i = 0; i < 2 * RecentTroubles.Capacity; i++)
        {
            troubles.Add($"e{i}", TcpWarnings.NodeLost, "", count: 1);
            troubles.Add("db", TcpWarnings.NodeLost, "", count: 1);
        }

        Assert.Equal(RecentTroubles.Capacity, troubles.All.Count());
        Assert.Equal(2 * RecentTroubles.Capacity, troubles.All.Single(trouble => trouble.EndpointId == "db").Count);
    }

    [Fact]
    public void Clients_ThatAskForUnknownEndpoints_AreBounded_AndForgotten()
    {
        var clock = new TestClock();
        var clients = new UnknownEndpointClients(clock);

        for (var i = 0; i < 2 * UnknownEndpointClients.Capacity; i++)
            clients.Add($"jobs/{i}", "db");

        Assert.Equal(UnknownEndpointClients.Capacity, clients.All.Count());
        clock.Advance(TcpWarnings.Memory);
        Assert.Empty(clients.All);
    }

    [Theory]
    [InlineData("DB 1 12", true)]
    [InlineData("db 1 12 later-field", true)]
    [InlineData("db 1", false)]
    [InlineData("db 4 12", false)]
    [InlineData("db 1 0", false)]
    [InlineData("db 1 -12", false)]
    [InlineData("db 1 100001", false)]
    [InlineData("d\"b 1 12", false)]
    [InlineData(null, false)]
    public void Notice_IsReadOnlyIfItIsWhole(string? text, bool isRead) => Assert.Equal(
        isRead ? new CutNotice("db", CutCause.NodeLost, 12) : null,
        CutNotice.Read(new() { EndpointId = CutNotice.Address, Protocol = EndpointProtocol.Http, Destination = text }));

    [Fact]
    public async Task Cuts_WhileNoNodeCanBeTold_Wait_AndAreToldOnce_UnlessTheyAreOld()
    {
        var (told, hasNode, clock) = (new List<CutNotice?>(), false, new TestClock());
        var notices = new CutNotices(() => hasNode ? Refuse : null, clock);
        notices.Add(new("db", CutCause.AgentLost, 5));
        notices.Add(new("old", CutCause.AgentLost, 1));
        clock.Advance(TimeSpan.FromMinutes(10));
        for (var i = 0; i < 12; i++)
            notices.Add(new("db", CutCause.AgentLost, 1));
        await notices.SendAsync();

        hasNode = true;
        await notices.SendAsync();
        await notices.SendAsync();

        Assert.Equal([new CutNotice("db", CutCause.AgentLost, 12)], told);

        ValueTask<TunnelStream> Refuse(StreamOpen open, CancellationToken cancellationToken)
        {
            told.Add(CutNotice.Read(open));
            throw new StreamException(StreamError.TunnelLost, "it may have arrived");
        }
    }
}
