namespace Pico.Benchmarks.Load;

/// <summary>The request and the response of the scenario <c>grpc</c>: one message with a field of bytes.</summary>
internal static class GrpcMessage
{
    /// <summary>The type of both bodies.</summary>
    public const string ContentType = "application/grpc";

    /// <summary>The length of both bodies.</summary>
    public const int Length = 128;

    /// <summary>The body: gRPC's prefix of 5 bytes, the field's tag and length, and its value.</summary>
    public static byte[] Create() => [0, 0, 0, 0, Length - 5, 0x0A, Length - 7, .. new byte[Length - 7]];

    /// <summary>Gives the path of a file with the body.</summary>
    public static string Write(Workspace workspace)
    {
        var path = Path.Combine(workspace.Temporary, "grpc-message");
        if (!File.Exists(path))
            File.WriteAllBytes(path, Create());
        return path;
    }
}
