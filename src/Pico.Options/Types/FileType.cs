using System.Diagnostics.CodeAnalysis;
using Pico.Core.Files;

namespace Pico.Options.Types;

/// <summary>The path of a file that exists when the option is read.</summary>
internal sealed class FileType : OptionType<string>
{
    public override string Name => "file";

    public override string Allowed => "the path to an existing file";

    public override bool TryParse(string text, [MaybeNullWhen(false)] out string value)
    {
        value = text;
        // Whoever has written the configuration must not choose where Windows logs in, before anybody was asked.
        return UncPath.Is(text) || File.Exists(text);
    }

    public override bool IsAllowed(string value) => true;

    public override string Format(string value) => value;

    internal override string? FindFlaw(string text) => text.Length == 0 ? null : InputFile.ExplainAbsence(text);
}
