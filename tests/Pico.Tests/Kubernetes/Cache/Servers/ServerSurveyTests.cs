using System.Net;
using Pico.Kubernetes.Cache.Servers;
using Pico.Model;
using static Pico.Tests.Fixtures.Kubernetes.RemoteScene;

namespace Pico.Tests.Kubernetes.Cache.Servers;

public sealed class ServerSurveyTests
{
    private static readonly DateTimeOffset Expiry = new(2030, 1, 1, 0, 0, 0, TimeSpan.Zero);
    private static readonly PortAgent Agent = AgentAtPort("one", Expiry);

    private readonly TestClock _time = new();
    private readonly ServerSurvey _survey;

    public ServerSurveyTests() => _survey = new(_time);

    [Fact]
    public void Agents_CountOnce_WithTheEarliestExpiry()
    {
        After(0, Says("a", 4, Agent, AgentAtPort("two")), Says("b", 4, Agent, AgentAtPort("three", Expiry.AddDays(1))));

        Assert.Equal(new RemoteFacts(3, Expiry, 20000, ""), _survey.Of("db"));
    }

    [Fact]
    public void Roll_ChangesNothing()
    {
        After(0, Says("a", 1, Agent), Says("b", 1));
        _survey.Changed += id => Assert.Fail($"{id} changed");

        After(1, Says("a", 1, Agent), Says("b", 1), Silent("c", isReady: false));
        After(1, Says("a", 0), Says("b", 0), Says("c", 0));
        After(1, Silent("a", isReady: false), Says("b", 1), Says("c", 1));
        After(9, Says("b", 1), Says("c", 1, Agent));

        Assert.Equal(new RemoteFacts(1, Expiry, 20000, ""), _survey.Of("db"));
    }

    [Fact]
    public void Loss_CountsAfterTwoSeconds_AndAReturnAtOnce()
    {
        After(0, Says("a", 1, Agent));
        After(9, Says("a", 0));
        Assert.Equal(1, _survey.Of("db").Agents);
        After(2, Says("a", 0));
        Assert.Equal(RemoteFacts.None, _survey.Of("db"));
        After(0, Says("a", 1, Agent));
        Assert.Equal(1, _survey.Of("db").Agents);
    }

    [Fact]
    public void Silence_OfAllServers_CountsAfterFiveSeconds()
    {
        After(0, Silent("a", isReady: true));
        Assert.Null(_survey.State);

        After(5, Silent("a", isReady: true));

        Assert.False(_survey.State!.IsReachable);
        Assert.Contains("server a (refused)", _survey.State.Obstacle, StringComparison.Ordinal);
    }

    [Fact]
    public void Port_ThatOneServerCannotOpen_IsNotOpen()
    {
        After(0, Says("a", 1, Agent), Says("b", 1) with { Answer = new("20000-20009", [Port("db", 20000, "failed", 1) with { Error = "in use" }]) });

        Assert.Equal(new RemoteFacts(1, Expiry, 0, "Server b: in use."), _survey.Of("db"));
        Assert.Null(_survey.State!.Range);
    }

    [Fact]
    public void Customer_WhoseTunnelsMove_StaysConnected_AndALossCountsAfterTwoSeconds()
    {
        var present = new CustomerPresence("acme", [new("one", "db1", "pico-agent/1", "192.0.2.1", Expiry, "sha256:0", [new("acme-db", "tcp")])]);
        After(0, Knows("a", present), Knows("b"));

        After(9, Knows("a"), Knows("b"));
        Assert.True(_survey.PresenceOf("acme").Serves("acme-db") && _survey.IsInDoubt);
        After(1, Knows("b", present));
        Assert.False(_survey.IsInDoubt);

        After(9, Knows("b"));
        After(2, Knows("b"));
        Assert.Empty(_survey.PresenceOf("acme").Agents);
        Assert.False(_survey.IsInDoubt);

        static ServerReport Knows(string name, params CustomerPresence[] customers) =>
            Says(name, 0) with { Answer = new("20000-29999", []) { Customers = customers } };
    }

    [Fact]
    public void Service_IsAsTheLatestReportSays_AndAFailureCountsAfterTwoSeconds()
    {
        var (failed, recovered) = (new ServiceChange(Expiry, "refused"), new ServiceChange(Expiry.AddSeconds(1), null));

        After(0, Saw("a", failed), Saw("b", null));
        Assert.Null(_survey.Of("db").ServiceError);
        After(2, Saw("a", failed), Saw("b", null));
        Assert.Equal("refused", _survey.Of("db").ServiceError);
        After(0, Saw("a", failed), Saw("b", recovered));
        Assert.Null(_survey.Of("db").ServiceError);

        static ServerReport Saw(string name, ServiceChange? change) =>
            Says(name, 1) with { Answer = new("20000-29999", [Says(name, 1, Agent with { Service = change }).Answer!.Items[0]]) };
    }

    private static ServerReport Silent(string name, bool isReady) => new(new(name, name, new(IPAddress.Loopback, 1), isReady, true, []), null, "refused");

    private static ServerReport Says(string name, int upstreams, params PortAgent[] agents) => new(
        Silent(name, isReady: true).Server, new("20000-29999", [Port("db", 20000, upstreams > 0 ? "listening" : "refusing", upstreams, agents)]), "");

    private void After(int seconds, params ServerReport[] reports)
    {
        _time.Advance(TimeSpan.FromSeconds(seconds));
        _survey.Note(reports);
    }
}
