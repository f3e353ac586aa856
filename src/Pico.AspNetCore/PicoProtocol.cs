namespace Pico.AspNetCore;

/// <summary>The protocol between the nodes and the application. With either value, clients can use any HTTP version.</summary>
public enum PicoProtocol
{
    /// <summary>HTTP/1.1, with WebSockets and Server-Sent Events.</summary>
    Http = 0,

    /// <summary>HTTP/2, which gRPC needs.</summary>
    H2C = 1,
}
