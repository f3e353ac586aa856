using Pico.Agent.Endpoints;
using Pico.Configuration.Loading;
using YamlDotNet.Core;
using YamlDotNet.Core.Events;

namespace Pico.AgentCommands.Endpoints;

/// <summary>
/// Reads endpoints from YAML, by its parser events (no reflection):
/// <code>
/// endpoints:
/// - web/5173?host=local        # as on the command line, or:
/// - id: orders                 # required
///   address: localhost:4000    # required; as on the command line, with or without a scheme
///   protocol: http             # http, https, h2c, h2 or tcp; default: the address's scheme, else http
///   ca: /etc/ca.pem            # with https or h2: ca, server-name, insecure, ciphers, client-certificate, client-key
///   health: /healthz           # or tcp; health-interval, health-timeout, healthy-threshold, unhealthy-threshold
///   response-timeout: 10m      # how long the service may take to begin a response; 0s: as long as it likes
///   selector: {matchLabels: {app: orders}}   # in a file that several pods share: those that it is for
/// </code>
/// </summary>
internal static class EndpointFileParser
{
    /// <summary>A tunnel carries no more registrations by default.</summary>
    private const int MaxEndpoints = 1000;

    private const string Example = $"endpoints: [{EndpointSpecParser.Example}]";

    /// <summary>Adds a message with file and line to <paramref name="errors"/> for each thing that is wrong.</summary>
    public static IReadOnlyList<EndpointSpec> Parse(TextReader yaml, string file, ICollection<string> errors) =>
        Read(yaml.ReadToEnd(), file, null, errors)?.Specs ?? [];

    /// <summary>
    /// Reads a file that several pods share: takes the endpoints whose selector, if they have one, is met by <paramref name="labels"/>. Each stands for itself: one
    /// that is wrong adds a message and the others hold. Null if the file as a whole cannot be read.
    /// </summary>
    public static IReadOnlyList<EndpointSpec>? ParseShared(
        TextReader yaml, string file, IReadOnlyDictionary<string, string> labels, ICollection<string> errors) =>
        Read(yaml.ReadToEnd(), file, labels, errors)?.Specs;

    /// <summary>All entries of a file that several pods share, as they were written, whichever pods they select.</summary>
    public static List<WrittenEndpoint> ParseSharedEntries(string text) => Read(text, "", PodLabels.Parse(""), [])?.Written ?? [];

    /// <summary>The entries of a file that has mistakes, as they were written. Null if it is no YAML, or has no list.</summary>
    public static List<WrittenEndpoint>? ParseEntries(string text) => Read(text, "", null, [])?.Written;

    private static Reader? Read(string text, string file, IReadOnlyDictionary<string, string>? labels, ICollection<string> errors)
    {
        if (YamlText.FindMistake(text, isTyped: labels is null) is var (line, message))
        {
            errors.Add($"{file}:{line}: {message}.");
            return null;
        }

        var reader = new Reader(YamlText.Open(text), file, labels, errors);
        try
        {
            reader.ReadDocument();
            return reader;
        }
        catch (YamlException e)
        {
            errors.Add($"{file}:{e.Start.Line}: invalid YAML: {e.Message}");
            return null;
        }
    }

    private sealed class Reader(IParser parser, string file, IReadOnlyDictionary<string, string>? labels, ICollection<string> errors)
    {
        private readonly Dictionary<string, long> _lines = [];

        // Where messages go: the caller's list, or that of the endpoint being read.
        private ICollection<string> _errors = errors;

        public List<EndpointSpec> Specs { get; } = [];

        /// <summary>Every entry, right or wrong; null until a list begins.</summary>
        public List<WrittenEndpoint>? Written { get; private set; }

        public void ReadDocument()
        {
            parser.Consume<StreamStart>();
            if (!parser.TryConsume<DocumentStart>(out _))
                return;
            if (parser.Accept<Scalar>(out var scalar) && scalar.Value.Length == 0)
                parser.MoveNext();
            else
                ReadRoot();
            parser.Consume<DocumentEnd>();
            if (parser.Accept<DocumentStart>(out var second))
                Report(second, "a second YAML document begins here: only one is allowed");
        }

        private void ReadRoot()
        {
            if (!parser.TryConsume<MappingStart>(out _))
            {
                Report(parser.Current!, $"expected a mapping with an 'endpoints' key, such as {Example}");
                parser.SkipThisAndNestedEvents();
                return;
            }

            var seen = false;
            while (!parser.TryConsume<MappingEnd>(out _))
            {
                var key = parser.Current!;
                if (ReadKey() is not "endpoints" and var name)
                    Report(key, $"\"{ConfigurationProblem.QuoteKey(name)}\" is not a known key: expected 'endpoints'");
                else if (seen)
                    Report(key, "'endpoints' is specified twice");
                else
                {
                    seen = true;
                    ReadEndpoints();
                    continue;
                }

                parser.SkipThisAndNestedEvents();
            }
        }

        private void ReadEndpoints()
        {
            var start = parser.Current!;
            if (parser.TryConsume<Scalar>(out var scalar))
            {
                if (!IsNull(scalar))
                    ReadText(scalar);
            }
            else if (parser.TryConsume<SequenceStart>(out _))
            {
                Written = [];
                while (!parser.TryConsume<SequenceEnd>(out _))
                    ReadEndpoint();
            }
            else
            {
                Report(start, $"'endpoints' must be a list, such as {Example}");
                parser.SkipThisAndNestedEvents();
            }

            if (Specs.Count > MaxEndpoints)
                Report(start, $"too many endpoints ({Specs.Count}): an agent serves at most {MaxEndpoints}");
        }

        private void ReadText(Scalar text)
        {
            var found = new List<string>();
            (Written ??= []).AddRange(text.Value.Split(',', StringSplitOptions.TrimEntries).Select(WrittenEndpoint.OfText));
            foreach (var spec in EndpointSpecParser.Parse([text.Value], found).DistinctBy(s => s.Id))
                Add(spec, text);
            foreach (var error in found)
                Report(text, error.TrimEnd('.'));
        }

        // In a shared file the first of an ID holds, which is the caller's to say.
        private void Add(EndpointSpec spec, ParsingEvent where)
        {
            if (labels is not null || _lines.TryAdd(spec.Id, where.Start.Line))
                Specs.Add(spec);
            else
                Report(where, $"endpoint \"{spec.Id}\" is defined twice, first at line {_lines[spec.Id]}: IDs must be unique per agent");
        }

        private void ReadEndpoint()
        {
            if (parser.TryConsume<Scalar>(out var text))
            {
                ReadText(text);
                return;
            }

            if (!parser.TryConsume<MappingStart>(out var start))
            {
                Report(parser.Current!, "an endpoint must be a mapping with 'id' and 'address', or a string of the form ID/ADDRESS");
                parser.SkipThisAndNestedEvents();
                return;
            }

            // Errors in an endpoint that selects other pods do not concern this agent.
            var mine = _errors;
            var found = new List<string>();
            _errors = found;
            var values = new Dictionary<string, Scalar>(StringComparer.Ordinal);
            var written = new List<(string Key, string Value)>();
            PodSelector? selector = null;
            while (!parser.TryConsume<MappingEnd>(out _))
            {
                var key = parser.Current!;
                var name = ReadKey();
                var mayBeList = name is "access" or SettingDefinition.Allow;
                var value = name == "selector" ? null : YamlText.ReadValue(parser, mayBeList);
                written.Add((name, value?.Value ?? ""));
                if (name == "selector")
                    selector = ReadSelector(key);
                else if (value is null)
                    Report(key, $"'{name}' must be a single value{(mayBeList ? " or a list of values" : "")}");
                else if (!values.TryAdd(name, value))
                    Report(key, $"'{name}' is specified twice");
            }

            var spec = EndpointMapping.Read(values.ToDictionary(v => v.Key, v => v.Value.Value), (name, error) => Report(values.TryGetValue(name, out var at) ? at : start, error));
            _errors = mine;
            Written!.Add(new(written));
            if (labels is not null && selector?.Matches(labels) == false)
                return;
            foreach (var error in found)
                _errors.Add(error);
            if (spec is not null && found.Count == 0)
                Add(spec, start);
        }

        private PodSelector? ReadSelector(ParsingEvent key)
        {
            if (labels is null)
                Report(key, "'selector' applies only to a file shared by pods: use --pod-labels-file, or remove the selector");
            return PodSelectorReader.Read(parser, Report);
        }

        private string ReadKey()
        {
            if (parser.TryConsume<Scalar>(out var key))
                return key.Value;
            parser.SkipThisAndNestedEvents();
            return "";
        }

        private static bool IsNull(Scalar scalar) => scalar is { Style: ScalarStyle.Plain, Value: "" or "~" or "null" };

        private void Report(ParsingEvent where, string? error)
        {
            if (error is not null)
                _errors.Add($"{file}:{where.Start.Line}: {error}.");
        }
    }
}
