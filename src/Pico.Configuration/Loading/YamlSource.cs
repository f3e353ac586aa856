using Pico.Core;
using Pico.Core.Files;
using Pico.Options.Definitions;
using Pico.Options.Types;
using YamlDotNet.Core;
using YamlDotNet.Core.Events;

namespace Pico.Configuration.Loading;

/// <summary>
/// Options from a YAML file, by parser events: groups are mappings, values are scalars or, for lists, sequences of scalars (of mappings too, where the items are objects). A file of at most
/// 1 MiB with one document.
/// </summary>
internal sealed class YamlSource
{
    private const int MaxDepth = 8;

    private readonly string _file;
    private readonly Dictionary<string, OptionDefinition> _known;
    private readonly IEnumerable<OptionDefinition> _others;
    private readonly Dictionary<string, RawValue> _values;
    private readonly List<ConfigurationProblem> _problems;
    private readonly HashSet<string> _seen = [];
    private long _secretLine;

    private YamlSource(string file, IEnumerable<OptionDefinition> options, IEnumerable<OptionDefinition> others, Dictionary<string, RawValue> values, List<ConfigurationProblem> problems)
    {
        _file = file;
        _known = options.ToDictionary(o => o.Name);
        _others = others;
        _values = values;
        _problems = problems;
    }

    /// <summary>
    /// Reads <paramref name="file"/>: values by option name, and everything that is wrong, each with line and column. <paramref name="others"/> may stand there too, and are passed over.
    /// Returns the file's bytes. If they are <paramref name="given"/>, the file is not opened.
    /// </summary>
    public static byte[] Read(
        string file, IEnumerable<OptionDefinition> options, IEnumerable<OptionDefinition> others, Dictionary<string, RawValue> values,
        List<ConfigurationProblem> problems, byte[]? given = null)
    {
        byte[] content = [];
        try
        {
            content = given ?? InputFile.ReadBytes(file, YamlText.MaxSize);
            var text = InputFile.Decode(content);
            if (YamlText.FindMistake(text) is var (line, message))
                problems.Add(new($"{file}:{line}", "", message));
            else
                new YamlSource(file, options, others, values, problems).ReadDocument(YamlText.Open(text));
        }
        catch (YamlException e)
        {
            problems.Add(new($"{file}:{e.Start.Line}", "", "invalid YAML: " + e.Message));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            problems.Add(new(file, "--config", "cannot be read: " + Cause.Of(e)));
        }

        return content;
    }

    private void ReadDocument(IParser parser)
    {
        parser.Consume<StreamStart>();
        if (!parser.TryConsume<DocumentStart>(out _))
            return;
        if (parser.Accept<Scalar>(out var scalar) && IsNull(scalar))
            parser.SkipThisAndNestedEvents();
        else
            ReadNode(parser, "", 0);
        parser.Consume<DocumentEnd>();
        if (parser.Accept<DocumentStart>(out var second))
            _problems.Add(new(_file, Position(second), "only one document is allowed"));
    }

    private void ReadNode(IParser parser, string path, int depth)
    {
        _known.TryGetValue(path, out var option);
        if (option is { IsMap: true } && parser.Accept<MappingStart>(out var map))
        {
            if (YamlToJson.Read(parser) is { HasPlainKeys: true } json)
                _values[path] = new RawValue([json.Text], Position(map));
            else
                Refuse(path, map, "keys must be unique; expected " + option.Allowed);
            return;
        }

        if (parser.TryConsume<MappingStart>(out var mapping))
        {
            if (option is not null)
                Refuse(path, mapping, "a mapping is not allowed here; expected " + option.Allowed);
            else if (depth == MaxDepth)
                Refuse(path, mapping, "nested too deeply");
            if (option is not null || depth == MaxDepth)
            {
                SkipToEnd<MappingEnd>(parser);
                return;
            }

            while (!parser.TryConsume<MappingEnd>(out _))
                ReadEntry(parser, path, depth);
            return;
        }

        if (parser.TryConsume<SequenceStart>(out var sequence))
            ReadSequence(parser, path, sequence, option);
        else
            ReadScalar(path, parser.Consume<Scalar>(), option);
    }

    private void ReadEntry(IParser parser, string path, int depth)
    {
        if (!parser.TryConsume<Scalar>(out var key))
        {
            Refuse(path, parser.Current!, "a key must be a string");
            parser.SkipThisAndNestedEvents();
            parser.SkipThisAndNestedEvents();
            return;
        }

        var name = path.Length == 0 ? key.Value : path + '.' + key.Value;
        if (!_known.Keys.Any(k => IsOrHolds(name, k)))
        {
            // In {secret: a,b} the comma ends the value, and the rest of the secret is a key.
            if (key.Start.Line == _secretLine && parser.Current is Scalar rest && IsNull(rest))
                Refuse(path, key, "found a key without a value after a secret; put quotes around a value with commas");
            else if (!_others.Any(o => IsOrHolds(name, o.Name) || o.IsGroupOf(name)))
                _problems.Add(ConfigurationProblem.UnknownKey(name, Position(key), Suggest(name)));
            parser.SkipThisAndNestedEvents();
            return;
        }

        if (_known.GetValueOrDefault(name) is { IsSecret: true })
            _secretLine = key.Start.Line;
        if (IsForAnother(name, parser.Current))
        {
            parser.SkipThisAndNestedEvents();
            return;
        }

        if (!_seen.Add(name))
            Refuse(name, key, "specified more than once");
        ReadNode(parser, name, depth + 1);
    }

    private void ReadSequence(IParser parser, string path, SequenceStart sequence, OptionDefinition? option)
    {
        if (option is not { IsList: true })
        {
            Refuse(path, sequence, option is null ? "expected a mapping ('key: value'), not a list" : "a list is not allowed here; expected " + option.Allowed);
            SkipToEnd<SequenceEnd>(parser);
            return;
        }

        var items = new List<string>();
        while (!parser.TryConsume<SequenceEnd>(out _))
        {
            if (parser.TryConsume<Scalar>(out var item))
            {
                items.Add(item.Value);
                continue;
            }

            if (option.ReadMapping is { } read && parser.TryConsume<MappingStart>(out var mapping))
            {
                if (ReadItem(parser, path, mapping, read) is { } text)
                    items.Add(text);
                continue;
            }

            if (option.HasObjects && parser.Current is MappingStart start)
            {
                if (YamlToJson.Read(parser) is { HasPlainKeys: true } json)
                    items.Add(json.Text);
                else
                    Refuse(path, start, "a list item has a duplicate or non-string key; expected " + option.Allowed);
                continue;
            }

            Refuse(path, parser.Current!, "a list item is not a plain value; expected " + option.Allowed);
            parser.SkipThisAndNestedEvents();
        }

        // Such a list has no text for "none", and is empty by default.
        if (items.Count == 0 && option.ReadMapping is not null)
            return;
        if (items.Count == 0)
            items.Add("");
        _values[path] = new RawValue(items, Position(sequence));
    }

    private string? ReadItem(IParser parser, string path, MappingStart start, MappingReader read)
    {
        var values = new Dictionary<string, string>();
        while (!parser.TryConsume<MappingEnd>(out _))
        {
            var at = parser.Current!;
            if (parser.TryConsume<Scalar>(out var key) && YamlText.ReadValue(parser) is { } value && values.TryAdd(key.Value, value.Value))
                continue;
            var mistake = key is not null && values.ContainsKey(key.Value) ? "is specified twice" : "must be a single value or a list of values";
            Refuse(path, at, key is null ? "a key must be a string" : $"{ConfigurationProblem.QuoteKey(key.Value)} {mistake}");
            SkipToEnd<MappingEnd>(parser);
            return null;
        }

        var errors = new List<string>();
        var text = read(values, errors);
        foreach (var error in errors)
            Refuse(path, start, error);
        return text;
    }

    private void ReadScalar(string path, Scalar scalar, OptionDefinition? option)
    {
        if (option is null && !IsNull(scalar))
            Refuse(path, scalar, YamlText.LacksSpace(scalar.Value) ? YamlText.NoSpace : "expected a mapping ('key: value'), not a single value");
        else if (option is not null && IsNull(scalar))
            Refuse(path, scalar, "has no value (use '' for an empty value); expected " + option.Allowed);
        else if (option is not null)
            _values[path] = new RawValue([scalar.Value], Position(scalar));
    }

    private void Refuse(string path, ParsingEvent at, string message) => _problems.Add(new(path.Length == 0 ? _file : path, Position(at), message));

    private string Position(ParsingEvent at) => $"{_file}:{at.Start.Line}:{at.Start.Column}";

    private string? Suggest(string name) => PikoNames.FindHint(name, option => _known.GetValueOrDefault(option)?.Name) ?? Spelling.Nearest(name, Candidates());

    // What a misspelt key may have meant: the options, and the groups that they stand in.
    private IEnumerable<string> Candidates() =>
        _known.Keys.Concat(_known.Keys.Where(k => k.Contains('.', StringComparison.Ordinal)).Select(k => k[..k.LastIndexOf('.')]).Distinct());

    // What is a value here may be a group there, and the other way round.
    private bool IsForAnother(string name, ParsingEvent? value) => value is MappingStart
        ? _known.ContainsKey(name) && _others.Any(o => o.Name.StartsWith(name + '.', StringComparison.Ordinal))
        : !_known.ContainsKey(name) && _others.Any(o => o.Name == name);

    private static bool IsOrHolds(string name, string option) =>
        option.StartsWith(name, StringComparison.Ordinal) && (option.Length == name.Length || option[name.Length] == '.');

    private static bool IsNull(Scalar scalar) => scalar.Style == ScalarStyle.Plain && scalar.Value is "" or "~" or "null" or "Null" or "NULL";

    private static void SkipToEnd<TEnd>(IParser parser)
        where TEnd : ParsingEvent
    {
        while (!parser.TryConsume<TEnd>(out _))
            parser.SkipThisAndNestedEvents();
    }
}
