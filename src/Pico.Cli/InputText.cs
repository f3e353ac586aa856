using Pico.Core.Files;

namespace Pico.Cli;

/// <summary>The text that a command is given as a file's path, or as <c>-</c> for standard input.</summary>
internal static class InputText
{
    /// <summary>Reads the text. Throws <see cref="IOException"/> or <see cref="UnauthorizedAccessException"/>.</summary>
    public static string Read(string path) => InputFile.Decode(path == "-" ? InputFile.ReadStandardInput() : InputFile.ReadBytes(path));
}
