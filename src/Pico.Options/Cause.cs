using System.Net.Sockets;

namespace Pico.Options;

/// <summary>Why something failed, in words. The native agent has no texts of the framework: its exceptions bear the names of resources, such as <c>net_io_eof</c>.</summary>
public static class Cause
{
    /// <summary>The message of <paramref name="failure"/>, or words in its place.</summary>
    public static string Of(Exception failure)
    {
        ArgumentNullException.ThrowIfNull(failure);
        return failure switch
        {
            FileNotFoundException { FileName: { } file } => $"no such file: {file}",
            FileNotFoundException or DirectoryNotFoundException => "no such file or directory",
            UnauthorizedAccessException => "permission denied",
            _ when !IsResourceName(failure.Message) => failure.Message,
            { InnerException: { } inner } => Of(inner),
            SocketException socket => new SocketException((int)socket.SocketErrorCode).Message,
            OperationCanceledException or TimeoutException => "the operation timed out",
            EndOfStreamException or ObjectDisposedException => "the connection was closed",
            IOException when failure.Message.StartsWith("net_", StringComparison.Ordinal) => "the connection was closed",
            IOException => "the system refused the operation, or a system limit was reached",
            ArgumentException => "a name or path is not valid",
            _ => $"an unexpected {failure.GetType().Name}",
        };
    }

    // One word, then the arguments after commas.
    private static bool IsResourceName(string message) =>
        message.Split(',', '\n')[0] is var word && word.All(c => char.IsAsciiLetterOrDigit(c) || c == '_') && word.Any(char.IsAsciiLetterLower)
        && (word.Contains('_', StringComparison.Ordinal) || word == "OperationCanceled");
}
