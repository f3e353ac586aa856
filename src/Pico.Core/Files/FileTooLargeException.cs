namespace Pico.Core.Files;

/// <summary>A file is larger than any of its kind may be.</summary>
public sealed class FileTooLargeException(string path, int maxSize) : IOException($"{path} is larger than {maxSize / 1024} KiB");
