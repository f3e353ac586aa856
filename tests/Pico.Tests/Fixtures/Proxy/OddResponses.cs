namespace Pico.Tests.Fixtures.Proxy;

/// <summary>
/// Responses that break RFC 9112 and have only one meaning, and what a client of HTTP/1.1 gets of them by the lean path. Each has the body "hello" and the field <c>X-A: b</c>.
/// </summary>
internal static class OddResponses
{
    private const string Length = "HTTP/1.1 200 OK\r\nX-A: b\r\nContent-Length: 5\r\n\r\nhello";
    private const string Chunked = "HTTP/1.1 200 OK\r\nX-A: b\r\nTransfer-Encoding: chunked\r\n\r\n5\r\nhello\r\n0\r\n\r\n";

    /// <summary>The response, the plain one, and whether the service's connection may carry another request.</summary>
    public static TheoryData<string, string, bool> All { get; } = new()
    {
        { "HTTP/1.1 200 OK\nX-A: b\nContent-Length: 5\n\nhello", Length, true },
        { "HTTP/1.1 200 OK\r\nX-A : b\r\nContent-Length : 5\r\n\r\nhello", Length, true },
        { "HTTP/1.1 200 OK\r\nX-A:\v\0b\r\nContent-Length: 5\r\n\r\nhello", "HTTP/1.1 200 OK\r\nX-A:   b\r\nContent-Length: 5\r\n\r\nhello", true },
        { "HTTP/1.1 200 OK\r\nX-A: b\r\n \r\nContent-Length: 5\r\n\r\nhello", "HTTP/1.1 200 OK\r\nX-A: b \r\nContent-Length: 5\r\n\r\nhello", true },
        { "HTTP/1.1 200 O\vK\r\nX-A: b\r\nContent-Length: 5, 5\r\n\r\nhello", "HTTP/1.1 200 O K\r\nX-A: b\r\nContent-Length: 5\r\n\r\nhello", true },
        { "HTTP/1.1 200 OK\r\nX-A: b\r\nContent-Length: 5\r\nContent-Length: 5\r\n\r\nhello", Length, true },
        { "HTTP/1.1 200 OK\r\nX-A: b\r\nContent_Length: 7\r\nContent-Length: 5\r\n\r\nhello", Length, true },
        { "HTTP/1.1 200 OK\r\nX-A: b\r\nTransfer-Encoding: chunked\r\n\r\n5   \r\nhello\r\n0   \r\n\r\n", Chunked, true },
        { "HTTP/1.1 200 OK\r\nX-A: b\r\nTransfer-Encoding : chunked\r\n\r\n5\nhello\n0\n\n", Chunked, true },
        { "HTTP/1.1 200 OK\r\nX-A: b\r\nContent-Length: 7\r\nTransfer-Encoding: chunked\r\n\r\n5\r\nhello\r\n0\r\n\r\n", Chunked, false },
        { "HTTP/1.0 200 OK\r\nConnection: keep-alive\r\nX-A: b\r\nTransfer-Encoding: chunked\r\n\r\n5\r\nhello\r\n0\r\n\r\n", Chunked, false },
        {
            "HTTP/1.1 200 OK\r\nX-A: b\r\nTransfer-Encoding: chunked\r\n\r\n5\r\nhello\r\n0\r\nContent-Length: 5\r\nX-Sum : 1\r\n\r\n",
            "HTTP/1.1 200 OK\r\nX-A: b\r\nTransfer-Encoding: chunked\r\n\r\n5\r\nhello\r\n0\r\nX-Sum: 1\r\n\r\n", true
        },
    };
}
