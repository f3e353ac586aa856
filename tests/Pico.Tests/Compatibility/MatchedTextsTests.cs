using Pico.Agent.Net;
using Pico.Kubernetes.AgentPods;
using Pico.Model;
using Pico.Options.Net;
using Pico.Server.Admin.Api;
using Pico.Tunnel.Protocol;

namespace Pico.Tests.Compatibility;

/// <summary>
/// Texts that one Pico process writes and another matches. The other process may be a released version, so rewording both sides is not enough.
/// </summary>
public sealed class MatchedTextsTests
{
    [Fact]
    public void Suspension_HasTheWordsThatAgentsAndControllersMatch() =>
        Assert.EndsWith("is suspended; the server's operator can lift that", Suspension.Explain("acme"), StringComparison.Ordinal);

    [Fact]
    public void ReplacedTunnel_HasTheWordsThatServersMatch() => Assert.Equal("replaced by another tunnel", GoAwayText.Replaced);

    [Fact]
    public void EndpointThatNeverHadAnAgent_HasTheReasonThatReleasedPeersMatch() =>
        Assert.Equal("No agent has connected since the servers started.", Outage.NeverSeen);

    [Fact]
    public void UnknownForwardAnnotation_IsMatchedAsReleasedInjectorsWroteIt() =>
        Assert.Equal("pico.dev/forward: there is no such setting", ForwardAnnotation.Unknown);

    [Fact]
    public void UnknownParameter_IsNamedAsTheStatusCommandExpects()
    {
        var failure = Assert.Throws<QueryException>(() => AdminQuery.Parse("?scope=cluster", []));

        Assert.Contains("parameter 'scope'", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void UntrustedCertificate_HasTheWordsThatControllersMatch()
    {
        var failure = TlsAdvice.HttpPort.Explain(new RefusedCertificateException(CertificateFault.NotTrusted, ""));

        Assert.Contains("not trusted", failure.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("Pico.Options", "certificate is not trusted", "the controller")]
    [InlineData("Pico.Agent", "CA file {caFile}", "the controller")]
    [InlineData("Pico.AgentCommands", "# Written by pico-agent install", "install and uninstall")]
    [InlineData("Pico.AgentCommands", "# pico: read {", "the ConfigMaps of released controllers")]
    [InlineData("Pico.Kubernetes", "# pico: read {", "sidecars")]
    [InlineData("Pico.Kubernetes", "# Written by pico-controller from the PicoEndpoints of this namespace.", "controllers that compare stored ConfigMaps")]
    [InlineData("Pico.Server", "Bearer realm=\\\"pico\\\"", "agents")]
    [InlineData("Pico.Server", "error_description=\\\"", "agents")]
    [InlineData("Pico.Server", "\"{ProxyErrors.Code(result.Error)}: ", "status check")]
    [InlineData("Pico.Cli", "\"token ID\"", "servers that find the output of token inspect in a revocation list")]
    public void Marker_IsStillInTheSource(string project, string text, string reader) =>
        Assert.True(ProductSource.Read(project).Contains(text, StringComparison.Ordinal), $"{project} must keep '{text}' for {reader}.");
}
