using Microsoft.IdentityModel.JsonWebTokens;
using Microsoft.IdentityModel.Tokens;
using Pico.Agent.Dialing;
using Pico.Agent.Endpoints;
using Pico.Agent.Net;
using Pico.AgentCommands;
using Pico.AgentCommands.Checking;
using Pico.Core.Net;
using Pico.Tests.Fixtures.Auth;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;

namespace Pico.Tests.AgentCommands.Checking;

/// <summary>The advice that depends on the system or on a cause. CheckTests of Pico.IntegrationTests make the faults for real.</summary>
public sealed class RemediesTests
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Silence_InTheHandshake_GetsTheAdviceOfItsSystem(bool isWindows)
    {
        var remedy = Of(isWindows).Of(CheckStep.Tls, new OperationCanceledException());

        Assert.Equal((isWindows, !isWindows), (Has(remedy, "windowsupdate.com"), Has(remedy, "sysctl")));
    }

    [Theory]
    [InlineData(true, "", true)]
    [InlineData(true, "ca.pem", false)]
    [InlineData(false, "", false)]
    public void UnknownRoot_IsBlamedOnWindowsUpdate_OnlyWhereThatBringsRoots(bool isWindows, string caFile, bool isBlamed)
    {
        using var authority = new TestAuthority("public");
        var failure = new TlsException(TlsFault.PeerCertificate, "") { Refusal = new(CertificateFault.NotTrusted, "") { Certificate = authority.Certificate } };

        Assert.Equal(isBlamed, Has(Of(isWindows, caFile).Of(CheckStep.Tls, failure), "windowsupdate.com"));
    }

    [Fact]
    public void Proxy_GetsItsRemedyByTheCause_AndNotByWords()
    {
        var login = DialRefusalException.Create(TunnelError.TransportLost, DialCause.ProxyLogin, "");
        var other = new TunnelException(TunnelError.TransportLost, "the proxy failed to connect to password.example.com:443");

        Assert.True(Has(Of(isWindows: false).Of(CheckStep.Proxy, login), "USER:PASSWORD"));
        Assert.True(Has(Of(isWindows: false).Of(CheckStep.Proxy, other), "allow CONNECT"));
    }

    [Theory]
    [InlineData(1, "pico", "HS256", "clock is ahead of the server's")]
    [InlineData(-1, "pico", "HS256", "clock is behind the server's")]
    [InlineData(0, "other", "HS256", "Set injector.agent.tokenAudience")]
    [InlineData(0, "pico", "RS256", "need a PicoWorkloadCluster")]
    public async Task ServiceAccountToken_ThatTheServerRefuses_GetsTheRemedyForTheReason(int hoursAhead, string audience, string algorithm, string remedy)
    {
        await using var server = await TestServer.StartAsync(o => (o.Upstream.Auth.Secret, o.Upstream.Auth.Audience) = (TokenMint.Secret, "pico"));
        var issuedAt = PacedClock.Shared.GetUtcNow().UtcDateTime.AddHours(hoursAhead);
        var token = new JsonWebTokenHandler().CreateToken(new SecurityTokenDescriptor
        {
            Claims = new Dictionary<string, object> { ["sub"] = "system:serviceaccount:pico:default" },
            Audience = audience,
            NotBefore = issuedAt,
            Expires = issuedAt.AddMinutes(10),
            SigningCredentials = new(TokenMint.SigningKey(algorithm), algorithm),
        });
        using var output = new StringWriter();

        await AgentVerbs.CreateProgram().RunAsync(
            ["check", "net/proxy://?allow=db.corp:5432", "--server", $"ws://{server.Server.UpstreamAddress}", "--server-connect-timeout", "1m"],
            new Dictionary<string, string> { ["PICO_TOKEN"] = token }, output, output, PacedClock.Shared);

        Assert.True(Has(output.ToString(), remedy), output.ToString());
    }

    private static Remedies Of(bool isWindows, string caFile = "") =>
        new(new("wss://agents.example.com"), new TlsSettings { CaFile = caFile }, proxy: null, DateTimeOffset.UnixEpoch, isWindows);

    private static bool Has(string text, string part) => text.Contains(part, StringComparison.Ordinal);
}
