namespace Pico.Server.Node;

/// <summary>The state of a draining node that has left service, but keeps running for its open connections.</summary>
/// <param name="Sessions">Its open TCP connections, WebSockets and running requests, including those that it relays for other nodes.</param>
/// <param name="Until">When it stops at the latest.</param>
public sealed record Lingering(int Sessions, DateTimeOffset Until);
