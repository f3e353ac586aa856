using Pico.Model;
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

    [Theory]
    [InlineData("Pico.AgentCommands", "# Written by pico-agent install", "install and uninstall")]
    [InlineData("Pico.AgentCommands", "# pico: read endpoints-with-settings.yaml", "the ConfigMaps of released controllers")]
    [InlineData("Pico.Kubernetes", "# Written by pico-controller from the PicoEndpoints of this namespace.", "controllers that compare stored ConfigMaps")]
    [InlineData("Pico.Server", "Bearer realm=\\\"pico\\\"", "agents")]
    [InlineData("Pico.Server", "error_description=\\\"", "agents")]
    [InlineData("Pico.Server", "\"{ProxyErrors.Code(result.Error)}: ", "status check")]
    [InlineData("Pico.Cli", "\"token ID\"", "servers that find the output of token inspect in a revocation list")]
    public void Marker_IsStillInTheSource(string project, string text, string reader) =>
        Assert.True(ProductSource.Read(project).Contains(text, StringComparison.Ordinal), $"{project} must keep '{text}' for {reader}.");
}
