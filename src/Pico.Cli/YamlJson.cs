using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using YamlDotNet.Core;
using YamlDotNet.Core.Events;

namespace Pico.Cli;

/// <summary>Converts between YAML and JSON without reflection. YAML has the types that Kubernetes reads from it.</summary>
internal static partial class YamlJson
{
    /// <summary>The next node. A key that stands twice is refused.</summary>
    public static JsonNode? Read(IParser parser)
    {
        if (parser.TryConsume<Scalar>(out var scalar))
            return Value(scalar);
        if (parser.TryConsume<SequenceStart>(out _))
        {
            var items = new JsonArray();
            while (!parser.TryConsume<SequenceEnd>(out _))
                items.Add(Read(parser));
            return items;
        }

        parser.Consume<MappingStart>();
        var members = new JsonObject();
        while (!parser.TryConsume<MappingEnd>(out _))
        {
            var key = parser.Consume<Scalar>();
            if (members.ContainsKey(key.Value))
                throw new YamlException(key.Start, key.End, $"The key {key.Value} stands twice.");
            members[key.Value] = Read(parser);
        }

        return members;
    }

    /// <summary>Reads the first document of a text.</summary>
    public static JsonNode? Read(string text)
    {
        var parser = new Parser(new StringReader(text));
        parser.Consume<StreamStart>();
        parser.Consume<DocumentStart>();
        return Read(parser);
    }

    /// <summary>Writes one document, without markers.</summary>
    public static void Write(TextWriter output, JsonNode document)
    {
        var emitter = new Emitter(output, EmitterSettings.Default.WithIndentedSequences());
        emitter.Emit(new StreamStart());
        emitter.Emit(new DocumentStart());
        Write(emitter, document);
        emitter.Emit(new DocumentEnd(isImplicit: true));
        emitter.Emit(new StreamEnd());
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

    private static Scalar Text(string text) =>
        new(default, default, text, OtherType().IsMatch(text) ? ScalarStyle.DoubleQuoted : ScalarStyle.Any, isPlainImplicit: true, isQuotedImplicit: true);

    // Without quotes, YAML 1.1 or 1.2 reads these texts as null, a boolean or a number.
    [GeneratedRegex(@"^(|~|=|<<|null|true|false|yes|no|on|off|y|n|[-+]?(\.inf|\.nan|0[xob][0-9a-f_]+|[0-9_:]*\.?[0-9_]*(e[-+]?[0-9]+)?))$", RegexOptions.IgnoreCase)]
    private static partial Regex OtherType();

    private static JsonNode? Value(Scalar scalar)
    {
        var text = scalar.Value;
        if (scalar.Style != ScalarStyle.Plain)
            return text;
        return text switch
        {
            "" or "~" or "null" => null,
            "true" => true,
            "false" => false,
            _ when long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number) && !(text.Length > 1 && text[0] == '0') => Number(number),
            // Octal, as YAML 1.1 writes a file's mode.
            _ when text.Length > 1 && text[0] == '0' && text.All(char.IsAsciiDigit) => Number(Convert.ToInt64(text, 8)),
            _ when double.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out var number) && char.IsAsciiDigit(text[^1]) => number,
            _ => text,
        };
    }

    // As it stands in JSON, so that it can be read as any type that it fits.
    private static JsonNode? Number(long number) => JsonNode.Parse(number.ToString(CultureInfo.InvariantCulture));
}
