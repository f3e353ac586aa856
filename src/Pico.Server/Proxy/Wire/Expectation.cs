namespace Pico.Server.Proxy.Wire;

/// <summary>What a request's <c>Expect</c> headers ask for (RFC 9110 10.1.1). Of several, the last in this order counts.</summary>
internal enum Expectation : byte
{
    /// <summary>Nothing. That includes an empty header, and any header of an HTTP/1.0 client.</summary>
    None,

    /// <summary>The client may wait for 100 (Continue) before it sends its body.</summary>
    Continue,

    /// <summary>Anything else, which is answered with 417.</summary>
    Unsupported,
}
