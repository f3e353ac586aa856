using Pico.Agent;

namespace Pico.Tests.Compatibility;

/// <summary>What applications may use of the agent is chosen, and does not grow by accident.</summary>
public sealed class PublicApiTests
{
    [Fact]
    public void Types_ThatOthersSee_AreThoseThatAreMeantForThem() => Assert.Equal(
        [
            "AgentConfigurationException", "AgentOptions", "EndpointSpec", "EndpointSpecParser", "EndpointTarget", "HealthCheckSettings",
            "HttpProxySettings", "IEndpointSource", "PicoAgent", "PortForwarder", "PortForwarderOptions", "ServiceTarget", "TlsSettings",
        ],
        typeof(PicoAgent).Assembly.GetExportedTypes().Select(t => t.Name).Order(StringComparer.Ordinal));
}
