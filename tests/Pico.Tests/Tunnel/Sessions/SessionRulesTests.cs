using Pico.Tunnel.Protocol;
using Pico.Tunnel.Sessions;

namespace Pico.Tests.Tunnel.Sessions;

/// <summary>Only a listed cause ends a session, and whoever adds a code has to say whether it is one.</summary>
public sealed class SessionRulesTests
{
    [Fact]
    public void EveryCode_HasARow()
    {
        Assert.All(Enum.GetValues<StreamError>(), code => Assert.NotNull(SessionRules.Find(code)));
        Assert.All(Enum.GetValues<TunnelError>(), end => Assert.NotNull(SessionRules.Find(end, isAgents: true, isAtNode: true)));
    }

    [Fact]
    public void Codes_ThatAreFinal_AreTheseAndNoOthers() => Assert.Equal(
        "ServiceReset ProtocolError FlowControl IdleTimeout AccessWithdrawn CustomerSuspended UnknownSession",
        string.Join(' ', Enum.GetValues<StreamError>().Append((StreamError)999).Where(code => SessionRules.Of(code).IsFinal)));

    [Theory]
    [InlineData(true, true, "None Unauthorized TokenExpired")]
    [InlineData(true, false, "Unauthorized TokenExpired Disposed")]
    [InlineData(false, true, "None Unauthorized")]
    [InlineData(false, false, "Unauthorized Disposed")]
    public void EndsOfATunnel_ThatAreFinal_AreItsHoldersStopAndTheEndOfItsCredential(bool isAgents, bool isAtNode, string final)
    {
        var ends = Enum.GetValues<TunnelError>().Append((TunnelError)999);

        Assert.Equal(final, string.Join(' ', ends.Where(end => SessionRules.Of(SessionRules.OfTunnel(end, isAgents, isAtNode)).IsFinal)));
    }

    [Theory]
    [InlineData(true, 5)]
    [InlineData(false, 55)]
    public void Wait_ForAnEndWhoseConnectionWasClosed_IsShortOnlyAtTheAgent(bool isAgent, int seconds) => Assert.Equal(
        TimeSpan.FromSeconds(seconds), SessionWait.After(StreamError.EndLost, tunnelEnd: null, TimeSpan.Zero, isConfirmed: true, isFirst: true, isAgent));
}
