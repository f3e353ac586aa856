namespace Pico.Core;

/// <summary>Why something failed, for the end of a message.</summary>
public static class Cause
{
    /// <summary>The message of <paramref name="failure"/>, or a shorter one that names no type or full path.</summary>
    public static string Of(Exception failure)
    {
        ArgumentNullException.ThrowIfNull(failure);
        return failure switch
        {
            FileNotFoundException { FileName: { } file } => $"no such file: {file}",
            FileNotFoundException or DirectoryNotFoundException => "no such file or directory",
            UnauthorizedAccessException => "permission denied",
            ObjectDisposedException => "the connection was closed",
            _ => failure.Message,
        };
    }
}
