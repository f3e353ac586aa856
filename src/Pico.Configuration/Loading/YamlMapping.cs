using YamlDotNet.Core;
using YamlDotNet.Core.Events;

namespace Pico.Configuration.Loading;

/// <summary>Reads a YAML file that is one mapping, for parts of Pico that read only JSON.</summary>
public static class YamlMapping
{
    /// <summary>Gives the mapping as a JSON object whose scalars are strings. The object is empty for an empty file, and if something was added to <paramref name="errors"/>.</summary>
    public static string ToJson(string text, ICollection<string> errors)
    {
        ArgumentNullException.ThrowIfNull(errors);
        const string Empty = "{}";
        if (YamlText.FindMistake(text) is var (line, message))
        {
            errors.Add($"line {line}: {message}");
            return Empty;
        }

        var parser = YamlText.Open(text, hasTemplates: false);
        parser.Consume<StreamStart>();
        if (!parser.TryConsume<DocumentStart>(out _))
            return Empty;
        var mapping = parser.Accept<MappingStart>(out _) ? YamlToJson.Read(parser) : null;
        var isGood = mapping?.HasPlainKeys ?? (parser.TryConsume<Scalar>(out var scalar) && scalar.Value.Length == 0);
        if (isGood && parser.TryConsume<DocumentEnd>(out _) && parser.Accept<StreamEnd>(out _))
            return mapping?.Text ?? Empty;
        errors.Add("the file must be a single mapping ('key: value' on each line), without duplicate keys");
        return Empty;
    }
}
