using Pico.Benchmarks.Load;
using Pico.Benchmarks.Targets;

namespace Pico.Benchmarks;

/// <summary>What a target carries between the client and the service.</summary>
internal enum LoadProtocol
{
    /// <summary>HTTP/1.1.</summary>
    Http1,

    /// <summary>HTTP/2 from the client, and HTTP/1.1 to the service.</summary>
    Http2,

    /// <summary>Unary gRPC calls.</summary>
    Grpc,

    /// <summary>Bytes on a TCP port. They are HTTP/1.1, but the target does not parse them.</summary>
    Tcp,
}

/// <summary>One kind of request: what is asked of the service, how large its body is, and with how many connections.</summary>
/// <param name="Name">As given to <c>--scenarios</c>.</param>
/// <param name="Path">What is asked for.</param>
/// <param name="Bytes">Length of the response's body, or of the request's if it is an upload.</param>
/// <param name="IsUpload">The body goes to the service.</param>
/// <param name="Connections">Connections of a full run.</param>
/// <param name="QuickConnections">Connections of <c>--quick</c>.</param>
internal sealed record Scenario(string Name, string Path, long Bytes, bool IsUpload, int[] Connections, int[] QuickConnections)
{
    /// <summary>The endpoint behind a deployed target's TCP port.</summary>
    public const string TcpEndpoint = "bench-tcp";

    /// <summary>The endpoint of the gRPC service.</summary>
    public const string GrpcEndpoint = "bench-grpc";

    /// <summary>What the target carries.</summary>
    public LoadProtocol Protocol { get; private init; }

    /// <summary>The client has one HTTP/2 connection, and the numbers of connections count its streams.</summary>
    public bool IsHttp2 => Protocol is LoadProtocol.Http2 or LoadProtocol.Grpc;

    /// <summary>The endpoint that requests name.</summary>
    public string Endpoint => Protocol == LoadProtocol.Grpc ? GrpcEndpoint : RunningTarget.EndpointId;

    /// <summary>Bodies of 1 MB or more are judged by bytes, smaller ones by requests.</summary>
    public bool IsBulk => Bytes >= 1_000_000;

    /// <summary>Whether what a request allocates is worth to be told: where requests are many and nothing else runs.</summary>
    public bool CountsAllocations => !IsBulk && DownloadsBeside == 0;

    /// <summary>Downloads at full speed that run meanwhile, and whose cost is not told apart from the requests' own.</summary>
    public int DownloadsBeside { get; private init; }

    /// <summary>The smallest request.</summary>
    public static Scenario Small => All.Single(scenario => scenario.Name == "small");

    /// <summary>What <see cref="DownloadsBeside"/> downloads.</summary>
    public static Scenario Download => All.Single(scenario => scenario.Name == "10m");

    /// <summary>The scenarios that every target carries, in the order in which they run.</summary>
    public static IReadOnlyList<Scenario> All { get; } =
    [
        new("small", "/128", 128, IsUpload: false, [1, 64, 256], [1, 64]),
        new("64k", "/65536", 64 * 1024, IsUpload: false, [1, 64, 256], [64]),
        new("10m", "/10485760", 10 * 1024 * 1024, IsUpload: false, [1, 8], [8]),
        new("fairness", "/128", 128, IsUpload: false, [16], []) { DownloadsBeside = 4 },
        new("upload-10m", "/upload", 10 * 1024 * 1024, IsUpload: true, [1, 8], [8]),
    ];

    /// <summary>The scenarios that only the deployed targets carry.</summary>
    public static IReadOnlyList<Scenario> DeployedOnly { get; } =
    [
        new("h2-small", "/128", 128, IsUpload: false, [64], [64]) { Protocol = LoadProtocol.Http2 },
        new("h2-10m", "/10485760", 10 * 1024 * 1024, IsUpload: false, [8], [8]) { Protocol = LoadProtocol.Http2 },
        new("grpc", "/bench.Bench/Call", GrpcMessage.Length, IsUpload: false, [64], [64]) { Protocol = LoadProtocol.Grpc },
        new("tcp-10m", "/10485760", 10 * 1024 * 1024, IsUpload: false, [8], [8]) { Protocol = LoadProtocol.Tcp },
        new("tcp-upload-10m", "/upload", 10 * 1024 * 1024, IsUpload: true, [8], [8]) { Protocol = LoadProtocol.Tcp },
    ];
}
