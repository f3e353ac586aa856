using YamlDotNet.Core;
using YamlDotNet.Core.Events;

namespace Pico.Configuration.Loading;

/// <summary>
/// A YAML text whose aliases (<c>*name</c>) and merge keys (<c>&lt;&lt;</c>) are replaced by what they stand for. A few lines of aliases can stand for
/// gigabytes, and YamlDotNet's merging parser has no limit. This parser limits the total size that aliases add.
/// </summary>
internal sealed class ExpandedYaml : IParser
{
    private readonly Dictionary<AnchorName, Node> _anchors = [];
    private readonly List<ParsingEvent> _events = [];
    private readonly Parser _parser;
    private readonly long _maxAdded;
    private long _added;
    private int _position = -1;

    /// <summary>
    /// Reads <paramref name="text"/>, whose syntax was already checked. Throws <see cref="YamlException"/> for an invalid alias or merge key.
    /// </summary>
    /// <param name="text">The text.</param>
    /// <param name="hasTemplates">
    /// True drops top-level keys such as <c>x-tls</c> that hold an anchor at any depth. Compose files use them for shared parts.
    /// </param>
    /// <param name="maxAdded">How many characters the aliases may add.</param>
    public ExpandedYaml(string text, bool hasTemplates, long maxAdded)
    {
        _maxAdded = maxAdded;
        _parser = new Parser(new StringReader(text));
        while (_parser.Accept<ParsingEvent>(out var next))
        {
            if (next is NodeEvent or AnchorAlias)
                Write(hasTemplates ? WithoutTemplates(Read(0)) : Read(0));
            else
                _events.Add(_parser.Consume<ParsingEvent>());
            if (next is StreamEnd)
                break;
        }
    }

    /// <inheritdoc/>
    public ParsingEvent? Current => _position >= 0 && _position < _events.Count ? _events[_position] : null;

    /// <inheritdoc/>
    public bool MoveNext() => ++_position < _events.Count;

    private Node Read(int depth)
    {
        if (_parser.TryConsume<AnchorAlias>(out var alias))
            return Resolve(alias);
        var start = _parser.Consume<NodeEvent>();
        if (depth > YamlText.MaxDepth)
            throw Mistake(start, "nested too deeply");
        var children = new List<Node>();
        while (start is not Scalar && _parser.Current is not (MappingEnd or SequenceEnd))
            children.Add(Read(depth + 1));
        var node = new Node(start, start is MappingStart ? Merge(children) : children, start is Scalar ? null : _parser.Consume<ParsingEvent>());
        if (node.Depth > YamlText.MaxDepth)
            throw Mistake(start, "nested too deeply");
        // Register the anchor only after its node is complete, so that no node can contain itself.
        if (!start.Anchor.IsEmpty)
            _anchors[start.Anchor] = node;
        return node;
    }

    private Node Resolve(AnchorAlias alias)
    {
        // The message omits the alias name, which may really be a secret that begins with *.
        if (!_anchors.TryGetValue(alias.Value, out var node))
            throw Mistake(alias, "this alias (*) does not match an earlier anchor (&); put quotes around a value that begins with *");
        _added += node.Size;
        return _added <= _maxAdded ? node : throw Mistake(alias, $"the aliases (*) expand to more than {_maxAdded / 1024} KiB");
    }

    // A mapping's own keys override merged keys. Among merged mappings, the first wins.
    private static List<Node> Merge(List<Node> children)
    {
        if (!children.Exists(IsMergeKey))
            return children;
        var entries = children.Chunk(2).ToLookup(entry => IsMergeKey(entry[0]));
        var keys = entries[false].Select(entry => KeyOf(entry[0])).ToHashSet();
        List<Node> merged = [.. entries[false].SelectMany(entry => entry)];
        foreach (var entry in entries[true])
        {
            foreach (var source in entry[1].Start is SequenceStart ? entry[1].Children : [entry[1]])
            {
                if (source.Start is not MappingStart)
                    throw Mistake(entry[0].Start, "the merge key (<<) accepts a mapping or a list of mappings, such as <<: *defaults");
                merged.AddRange(source.Children.Chunk(2).Where(other => keys.Add(KeyOf(other[0]))).SelectMany(other => other));
            }
        }

        return merged;
    }

    private static Node WithoutTemplates(Node root) =>
        root.Start is MappingStart
            ? new(root.Start, [.. root.Children.Chunk(2).Where(entry => !IsTemplate(entry[0], entry[1])).SelectMany(entry => entry)], root.End)
            : root;

    private static bool IsTemplate(Node key, Node value) => KeyOf(key)?.StartsWith("x-", StringComparison.Ordinal) == true && value.HasAnchor;

    private static bool IsMergeKey(Node key) => key.Start is Scalar { Style: ScalarStyle.Plain, Value: "<<" };

    private static string? KeyOf(Node key) => (key.Start as Scalar)?.Value;

    private static YamlException Mistake(ParsingEvent at, string message) => new(at.Start, at.End, message);

    private void Write(Node node)
    {
        _events.Add(node.Start);
        foreach (var child in node.Children)
            Write(child);
        if (node.End is not null)
            _events.Add(node.End);
    }

    /// <summary>A YAML value. An alias shares its anchor's node, so nothing is expanded before its size is known.</summary>
    private sealed record Node(NodeEvent Start, List<Node> Children, ParsingEvent? End)
    {
        /// <summary>The approximate expanded size, in characters.</summary>
        public long Size { get; } = 2 + ((Start as Scalar)?.Value.Length ?? 0) + Children.Sum(child => child.Size);

        public bool HasAnchor { get; } = !Start.Anchor.IsEmpty || Children.Exists(child => child.HasAnchor);

        public int Depth { get; } = 1 + Children.Select(child => child.Depth).DefaultIfEmpty().Max();
    }
}
