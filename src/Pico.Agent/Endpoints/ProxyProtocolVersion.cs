namespace Pico.Agent.Endpoints;

/// <summary>The values of the endpoint setting <c>send-proxy</c>.</summary>
public enum ProxyProtocolVersion
{
    /// <summary>The service gets no header.</summary>
    None,

    /// <summary><c>v1</c>: one line of text.</summary>
    V1,

    /// <summary><c>v2</c>: the binary header.</summary>
    V2,
}
