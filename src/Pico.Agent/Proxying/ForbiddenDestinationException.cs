namespace Pico.Agent.Proxying;

/// <summary>Thrown when a proxy endpoint forbids a destination. The message is for the agent's logs, never for the client.</summary>
internal sealed class ForbiddenDestinationException(string message) : Exception(message);
