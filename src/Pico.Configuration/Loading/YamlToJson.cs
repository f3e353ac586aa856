using System.Buffers;
using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;
using YamlDotNet.Core;
using YamlDotNet.Core.Events;

namespace Pico.Configuration.Loading;

/// <summary>
/// Converts YAML to JSON for all of Pico. The parser must come from <see cref="YamlText.Open"/>, so aliases are already expanded and the depth is bounded.
/// </summary>
public sealed partial class YamlToJson
{
    private readonly IParser _parser;
    private readonly bool _hasTypes;
    private readonly ArrayBufferWriter<byte> _json = new();

    private YamlToJson(IParser parser, bool hasTypes) => (_parser, _hasTypes) = (parser, hasTypes);

    /// <summary>The value as JSON, in UTF-8.</summary>
    public ReadOnlySpan<byte> Json => _json.WrittenSpan;

    /// <summary>The value as JSON.</summary>
    public string Text => Encoding.UTF8.GetString(Json);

    /// <summary>True if a key occurs twice in a mapping. <see cref="Json"/> has both.</summary>
    public bool HasRepeatedKey { get; private set; }

    /// <summary>True if a key is a list or a mapping. <see cref="Json"/> has an empty key in its place.</summary>
    public bool HasComplexKey { get; private set; }

    /// <summary>True if every key is a scalar and is unique in its mapping.</summary>
    public bool HasPlainKeys => !HasRepeatedKey && !HasComplexKey;

    /// <summary>Converts the next value, including its children.</summary>
    /// <param name="parser">A parser positioned before the value.</param>
    /// <param name="hasTypes">
    /// If false, every scalar becomes a string, like a flag's or variable's value. If true, unquoted null, true, false and JSON numbers keep their type.
    /// <c>010</c> is not a JSON number, so it is a string either way.
    /// </param>
    public static YamlToJson Read(IParser parser, bool hasTypes = false)
    {
        var converter = new YamlToJson(parser, hasTypes);
        using var writer = new Utf8JsonWriter(converter._json, new JsonWriterOptions { MaxDepth = YamlText.MaxDepth });
        converter.WriteValue(writer);
        return converter;
    }

    [GeneratedRegex(@"\A-?(0|[1-9][0-9]*)(\.[0-9]+)?([eE][-+]?[0-9]+)?\z")]
    private static partial Regex Number();

    private void WriteValue(Utf8JsonWriter writer)
    {
        if (_parser.TryConsume<Scalar>(out var scalar))
        {
            WriteScalar(scalar, writer);
        }
        else if (_parser.TryConsume<SequenceStart>(out _))
        {
            writer.WriteStartArray();
            while (!_parser.TryConsume<SequenceEnd>(out _))
                WriteValue(writer);
            writer.WriteEndArray();
        }
        else
        {
            _parser.Consume<MappingStart>();
            WriteMapping(writer);
        }
    }

    private void WriteMapping(Utf8JsonWriter writer)
    {
        var keys = new HashSet<string>(StringComparer.Ordinal);
        writer.WriteStartObject();
        while (!_parser.TryConsume<MappingEnd>(out _))
        {
            if (_parser.TryConsume<Scalar>(out var key))
            {
                HasRepeatedKey |= !keys.Add(key.Value);
            }
            else
            {
                HasComplexKey = true;
                _parser.SkipThisAndNestedEvents();
            }

            writer.WritePropertyName(key?.Value ?? "");
            WriteValue(writer);
        }

        writer.WriteEndObject();
    }

    private void WriteScalar(Scalar scalar, Utf8JsonWriter writer)
    {
        var (text, isTyped) = (scalar.Value, _hasTypes && scalar.Style == ScalarStyle.Plain);
        if (isTyped && text is "" or "~" or "null")
            writer.WriteNullValue();
        else if (isTyped && (text is "true" or "false" || Number().IsMatch(text)))
            writer.WriteRawValue(text, skipInputValidation: true); // written verbatim, so an all-digit hash is not rounded
        else
            writer.WriteStringValue(text);
    }
}
