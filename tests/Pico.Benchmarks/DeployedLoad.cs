namespace Pico.Benchmarks;

/// <summary>A load that the deployed targets get by default: a row of the table in <c>docs/benchmarks.md</c>.</summary>
/// <param name="Title">Its name in that table.</param>
/// <param name="Scenario">The name of its scenario.</param>
/// <param name="Connections">Its connections, or the streams of its one HTTP/2 connection.</param>
/// <param name="Aim">The most CPU that Pico is to take, against as many nginx in a row; null if the figure only informs.</param>
internal sealed record DeployedLoad(string Title, string Scenario, int Connections, double? Aim = null)
{
    /// <summary>Every such load, in the order of the table.</summary>
    public static IReadOnlyList<DeployedLoad> All { get; } =
    [
        new("small, 1 connection", "small", 1, 1.0),
        new("small, 8 connections", "small", 8, 0.8),
        new("small, 64 connections", "small", 64, 0.7),
        new("small, HTTP/2, 64 streams", "h2-small", 64, 0.8),
        new("download, 8 connections", "10m", 8, 1.0),
        new("download, HTTP/2, 8 streams", "h2-10m", 8, 1.0),
        new("upload, 8 connections", "upload-10m", 8),
        new("small, gRPC, 64 streams", "grpc", 64),
        new("download, TCP, 8 connections", "tcp-10m", 8),
        new("upload, TCP, 8 connections", "tcp-upload-10m", 8),
    ];
}
