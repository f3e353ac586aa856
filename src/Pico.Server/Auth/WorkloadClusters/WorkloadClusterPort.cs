using Pico.Server.Auth.Issuers;

namespace Pico.Server.Auth.WorkloadClusters;

/// <summary>The options of a port that concern its PicoWorkloadClusters.</summary>
/// <param name="AsksForTokens">False if the port is open to everybody. Resources never change that.</param>
/// <param name="Issuers">The issuers in the options, in their order of precedence.</param>
/// <param name="ClockSkew">The port's <c>clock-skew</c>.</param>
/// <param name="ClientAudience">The audience of clients' ServiceAccount tokens, which must not open the agents' port.</param>
internal sealed record WorkloadClusterPort(bool AsksForTokens, IReadOnlyList<ConfiguredIssuer> Issuers, TimeSpan ClockSkew, string ClientAudience);
