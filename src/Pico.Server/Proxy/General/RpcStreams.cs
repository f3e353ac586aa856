using Microsoft.AspNetCore.Http;

namespace Pico.Server.Proxy.General;

/// <summary>Recognizes the calls that may stay quiet for any time, because their clients have deadlines of their own.</summary>
internal static class RpcStreams
{
    /// <summary>True for gRPC, gRPC-Web, and the streams of the Connect protocol. Connect's unary calls look like any other request.</summary>
    public static bool Includes(HttpRequest request) => request.ContentType is { } type
        && (type.StartsWith("application/grpc", StringComparison.OrdinalIgnoreCase)
            || type.StartsWith("application/connect+", StringComparison.OrdinalIgnoreCase));
}
