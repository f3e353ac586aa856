using Pico.Server.Errors;
using Pico.Server.Relays;
using Pico.Tunnel.Ends;
using Pico.Tunnel.Protocol;

namespace Pico.Tests.Tunnel.Ends;

public sealed class EndTableTests
{
    // A stalled upload ends one HTTP request, which passes no relay.
    private static readonly EndCause[] NotOfConnections = [EndCause.None, EndCause.UploadStalled];

    [Fact]
    public void EveryReason_HasARow() => Assert.All(Enum.GetValues<EndReason>(), reason => Assert.NotNull(EndTable.Find(reason)));

    [Fact]
    public void EveryCode_HasARow_WhoeverSeesIt() => Assert.All(AllFacts(), facts => Assert.NotNull(EndTable.FindByCode(facts)));

    [Fact]
    public void EveryCauseOfANode_HasARow_AndKeepsItsNameInTheAccessLog() => Assert.All(Enum.GetValues<EndCause>().Except(NotOfConnections), cause =>
    {
        var reason = Assert.NotNull(LoggedEnds.DecisionOf(cause));
        Assert.NotEqual(EndReason.Fault, reason);
        Assert.Equal(cause, LoggedEnds.Of(reason, cause).Cause);
    });

    [Fact]
    public void EveryRefusal_IsNoCut() =>
        Assert.All(Enum.GetValues<StreamError>(), code => Assert.True(EndTable.EvaluateRefusal(code) is { Kind: EndKind.Refused, CountsAs: null }));

    [Fact]
    public void Client_CannotMakeItsOwnEndCount() =>
        Assert.All(AllFacts().Where(facts => facts.Source == EndSource.Client), facts => Assert.Null(EndTable.Evaluate(facts).CountsAs));

    [Fact]
    public void Farewell_ExcusesOnlyAReset() => Assert.All(AllFacts(), facts => Assert.Equal(
        facts.Code == StreamError.ServiceReset ? EndReason.Closed : EndTable.Evaluate(facts).Reason, EndTable.Evaluate(facts with { IsFarewell = true })
            .Reason));

    /// <summary>The facts are the witness, the code, its source and further marks. The verdict is the kind, the reason and what the witness counts.</summary>
    [Theory]
    // The reader of a dump is killed.
    [InlineData("Forwarder ServiceReset Client session", "Reset ClientReset")]
    [InlineData("ClientsNode ServiceReset Client session", "Reset ClientReset")]
    [InlineData("Agent ServiceReset NodeTowardClient session", "Reset ClientReset")]
    // A token is revoked, and the dismissal of its tunnel comes first.
    [InlineData("ClientsNode AccessWithdrawn Client session decision=AccessWithdrawn", "Withdrawn AccessWithdrawn Withdrawn")]
    [InlineData("TunnelsNode AccessWithdrawn NodeTowardClient session", "Withdrawn AccessWithdrawn")]
    [InlineData("Forwarder TunnelLost NodeTowardService session dismissed", "Withdrawn AccessWithdrawn")]
    [InlineData("Forwarder TunnelLost NodeTowardService session decision=AccessWithdrawn", "Withdrawn AccessWithdrawn")]
    // The client's node is late to judge a new rule.
    [InlineData("TunnelsNode PathLost NodeTowardClient decision=NodeLost", "Cut NodeLost")]
    [InlineData("ClientsNode PathLost NodeTowardService", "Cut NodeLost NodeLost")]
    // An agent stops.
    [InlineData("ClientsNode ServiceReset NodeTowardService session agent-gone", "Cut AgentLost AgentLost")]
    [InlineData("TunnelsNode ServiceReset Agent session agent-gone", "Cut AgentLost")]
    [InlineData("Forwarder ServiceReset NodeTowardService session agent-gone", "Cut AgentLost")]
    [InlineData("ClientsNode ServiceReset Agent session agent-gone farewell", "Cut AgentLost AgentLost")]
    // An agent is killed.
    [InlineData("ClientsNode EndLost Agent session", "Cut AgentLost")]
    [InlineData("Forwarder TunnelLost NodeTowardService session end-lost", "Cut AgentLost AgentLost")]
    [InlineData("TunnelsNode TunnelLost Agent", "Cut AgentLost AgentLost")]
    // A node is lost, or stops.
    [InlineData("ClientsNode PathLost NodeTowardService session", "Cut NodeLost")]
    [InlineData("Forwarder TunnelLost NodeTowardService session", "Cut NodeLost NodeLost")]
    [InlineData("Forwarder TunnelLost NodeTowardService session complete", "InOrder Closed")]
    [InlineData("Forwarder TunnelLost NodeTowardService session decision=TokenExpired", "Cut TokenExpired NodeLost")]
    [InlineData("ClientsNode Moved Client session", "InOrder Moved")]
    [InlineData("ClientsNode Draining Agent decision=NodeStopped", "Cut NodeStopped NodeStopped")]
    // The forwarder resets a stalled transfer, which its client's socket reports like a reset of the client's.
    [InlineData("Forwarder ServiceReset Client session decision=OutOfMemory", "Cut OutOfMemory")]
    public void End_HasItsTrueCause_AndCountsAtOneWitness(string seen, string expected)
    {
        var words = seen.Split(' ');
        var facts = new EndFacts(Enum.Parse<EndWitness>(words[0]), Enum.Parse<StreamError>(words[1]), Enum.Parse<EndSource>(words[2]))
        {
            IsSession = words.Contains("session"),
            IsComplete = words.Contains("complete"),
            IsFarewell = words.Contains("farewell"),
            IsAgentGone = words.Contains("agent-gone"),
            TunnelEnd = words.Contains("dismissed") ? TunnelError.Unauthorized : null,
            LastLeg = words.Contains("end-lost") ? StreamError.EndLost : StreamError.None,
            Decision = words[^1].Split('=') is [_, var decision] ? Enum.Parse<EndReason>(decision) : null,
        };

        var verdict = EndTable.Evaluate(facts);

        Assert.Equal(expected, $"{verdict.Kind} {verdict.Reason} {verdict.CountsAs}".TrimEnd());
    }

    [Theory]
    [InlineData(StreamError.AccessWithdrawn, null, true, EndReason.AccessWithdrawn)]
    [InlineData(StreamError.TunnelLost, TunnelError.Unauthorized, false, EndReason.AccessWithdrawn)]
    [InlineData(StreamError.TunnelLost, TunnelError.TokenExpired, false, EndReason.TokenExpired)]
    [InlineData(StreamError.TunnelLost, TunnelError.VersionMismatch, false, null)]
    [InlineData(StreamError.UnknownSession, null, true, EndReason.OtherSubject)]
    [InlineData(StreamError.UnknownSession, null, false, null)]
    public void Resume_ThatATokenRulesOut_NamesThatToken(StreamError refusal, TunnelError? dial, bool hasOtherSubject, EndReason? expected) =>
        Assert.Equal(expected, EndTable.EvaluateLastResume(refusal, dial, hasOtherSubject));

    private static IEnumerable<EndFacts> AllFacts() =>
        from witness in Enum.GetValues<EndWitness>()
        from code in Enum.GetValues<StreamError>()
        from source in Enum.GetValues<EndSource>()
        from isSession in (bool[])[false, true]
        select new EndFacts(witness, code, source) { IsSession = isSession };
}
