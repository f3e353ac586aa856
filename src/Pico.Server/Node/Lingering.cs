namespace Pico.Server.Node;

/// <summary>A draining node has left service, and stays for the sessions that still pass it.</summary>
/// <param name="Sessions">Its open TCP connections, WebSockets and running requests, including those that it relays for other nodes.</param>
/// <param name="Until">When it stops at the latest.</param>
public sealed record Lingering(int Sessions, DateTimeOffset Until);
