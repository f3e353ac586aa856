using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Pico.Configuration.Loading;
using Pico.Core;
using YamlDotNet.Core;
using YamlDotNet.Core.Events;

namespace Pico.Cli;

/// <summary>Writes JSON as YAML, without reflection, so that Kubernetes reads the same types from it.</summary>
internal static partial class YamlJson
{
    /// <summary>Writes one document, without markers.</summary>
    public static void Write(TextWriter output, JsonNode document)
    {
        using var yaml = new StringWriter { NewLine = output.NewLine };
        var emitter = new Emitter(yaml, EmitterSettings.Default.WithIndentedSequences());
        emitter.Emit(new StreamStart());
        emitter.Emit(new DocumentStart());
        Write(emitter, document);
        emitter.Emit(new DocumentEnd(isImplicit: true));
        emitter.Emit(new StreamEnd());
        output.Write(YamlText.EscapeHidden(yaml.ToString())); // the emitter passes characters that reverse text
    }

    private static void Write(Emitter emitter, JsonNode? node)
    {
        switch (node)
        {
            case JsonObject members:
                emitter.Emit(new MappingStart());
                foreach (var (name, value) in members)
                {
                    emitter.Emit(Text(name));
                    Write(emitter, value);
                }

                emitter.Emit(new MappingEnd());
                break;
            case JsonArray items:
                emitter.Emit(new SequenceStart(default, default, isImplicit: true, SequenceStyle.Any));
                foreach (var item in items)
                    Write(emitter, item);
                emitter.Emit(new SequenceEnd());
                break;
            default:
                emitter.Emit(node?.GetValueKind() == JsonValueKind.String ? Text((string)node!) : new Scalar(node?.ToJsonString() ?? "null"));
                break;
        }
    }

    private static Scalar Text(string text) => new(default, default, text, StyleOf(text), isPlainImplicit: true, isQuotedImplicit: true);

    // The emitter would fold a text of several lines, and a certificate then looks damaged. Only double quotes have escapes, also for a carriage return.
    private static ScalarStyle StyleOf(string text) =>
        OtherType().IsMatch(text) || PrintableText.OfLines(text) != text ? ScalarStyle.DoubleQuoted
        : text.Contains('\n', StringComparison.Ordinal) ? ScalarStyle.Literal
        : ScalarStyle.Any;

    // Without quotes, YAML 1.1 or 1.2 reads these texts as null, a boolean or a number.
    [GeneratedRegex(@"^(|~|=|<<|null|true|false|yes|no|on|off|y|n|[-+]?(\.inf|\.nan|0[xob][0-9a-f_]+|[0-9_:]*\.?[0-9_]*(e[-+]?[0-9]+)?))$", RegexOptions.IgnoreCase)]
    private static partial Regex OtherType();
}
