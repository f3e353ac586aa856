using Pico.Agent.Dialing;
using Pico.Agent.Endpoints;
using Pico.Agent.Net;
using Pico.AgentCommands.Checking;
using Pico.Options.Net;
using Pico.Tests.Certificates;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;

namespace Pico.Tests.Agent.Controls;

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

    private static Remedies Of(bool isWindows, string caFile = "") =>
        new(new("wss://agents.example.com"), new TlsSettings { CaFile = caFile }, proxy: null, DateTimeOffset.UnixEpoch, isWindows);

    private static bool Has(string text, string part) => text.Contains(part, StringComparison.Ordinal);
}
