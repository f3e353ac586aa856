using Pico.Agent.Net;

namespace Pico.Tests.Agent.Net;

/// <summary>When a large first TLS message is blamed for a handshake that got no answer.</summary>
public sealed class HandshakeHistoryTests
{
    private const string Advice = "some firewalls read only one packet";

    private readonly TestClock _time = new();
    private readonly HandshakeHistory _history;

    public HandshakeHistoryTests()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "Only Linux has this advice.");
        _history = new(_time);
    }

    [Fact]
    public void Failure_BeforeAnySuccess_NamesTheFirewall() => Assert.Contains(Advice, FailAfter(TimeSpan.Zero), StringComparison.Ordinal);

    [Fact]
    public void Failures_AfterASuccess_NameTheFirewallOnlyWhileTheyLast()
    {
        var half = HandshakeHistory.LastingAfter / 2;
        _history.RecordSuccess();

        Assert.Null(FailAfter(TimeSpan.FromDays(30)));
        Assert.Null(FailAfter(half));
        Assert.Contains(Advice, FailAfter(half), StringComparison.Ordinal);
        _history.RecordSuccess();
        Assert.Null(FailAfter(half));
    }

    [Fact]
    public void Failures_ThatAreFarApart_DoNotNameTheFirewall()
    {
        _history.RecordSuccess();

        Assert.Null(FailAfter(TimeSpan.Zero));
        Assert.Null(FailAfter(TimeSpan.FromDays(1)));
    }

    private string? FailAfter(TimeSpan pause)
    {
        _time.Advance(pause);
        var trace = new HandshakeTrace();
        trace.RecordWrite(HandshakeTrace.OnePacket + 1);
        return _history.RecordFailure(trace);
    }
}
