using System.Text;
using System.Text.Json;
using Pico.Core;
using Pico.Core.Net;

namespace Pico.Options.Types;

/// <summary>The kinds of values that options have.</summary>
public static class OptionTypes
{
    // What a timer takes.
    private static readonly TimeSpan LongestTimer = TimeSpan.FromDays(24);

    /// <summary><c>true</c> or <c>false</c>, also as yes, no, on or off; the flag alone means <c>true</c>.</summary>
    public static OptionType<bool> Switch { get; } = new SwitchType();

    /// <summary>As <see cref="Switch"/>, where an explicit <c>false</c> means more than the default.</summary>
    public static OptionType<bool?> OptionalSwitch { get; } = new OptionalSwitchType();

    /// <summary>A share of a whole, from 0 to 1.</summary>
    public static OptionType<double> Fraction { get; } = new FractionType();

    /// <summary>Where to listen (<see cref="BindAddress"/>); port 0 takes a free one.</summary>
    public static OptionType<string> Address { get; } =
        new TextType("address", BindAddress.Rule, t => BindAddress.TryParse(t, out _));

    /// <summary>As <see cref="Address"/>, or empty for nowhere.</summary>
    public static OptionType<string> OptionalAddress { get; } =
        new TextType("address", Address.Allowed + ", or '' to disable", t => t.Length == 0 || BindAddress.TryParse(t, out _));

    /// <summary>A network in CIDR notation, or one address.</summary>
    /// <remarks>Host bits are refused, since 203.0.113.7/3 in place of /32 would trust strangers.</remarks>
    public static OptionType<string> Network { get; } = new TextType(
        "network", "a network without host bits, such as 10.0.0.0/8 or fd00::/8, or one address",
        static text => IpNetworks.TryParse(text, out _, out _) && !IpNetworks.HasHostBits(text));

    /// <summary>A file that exists.</summary>
    public static OptionType<string> ExistingFile { get; } = new FileType();

    /// <summary>Any text.</summary>
    public static OptionType<string> AnyText { get; } = new TextType("text", "any text", _ => true);

    /// <summary>A port of Pico that is asked by HTTP: a URL, or <c>host:port</c> (<see cref="WithScheme"/>).</summary>
    public static OptionType<string> HttpPort { get; } =
        Parsed("url", Url("http", "https").Allowed + ", or host:port", text => Url("http", "https").TryParse(WithScheme(text), out var url) ? url : null, url => url);

    /// <summary>Makes a URL of <c>host:port</c>: with TLS for ports 443 and 8443, else without. Any other text stays as it is, for a host alone does not tell whether TLS is meant.</summary>
    public static string WithScheme(string text) =>
        !text.Contains('/', StringComparison.Ordinal) && text.LastIndexOf(':') is > 0 and var colon && ushort.TryParse(text.AsSpan(colon + 1), out var port)
            ? (port is 443 or 8443 ? "https://" : "http://") + text
            : text;

    /// <summary>A name that goes over the wire: at most <paramref name="maxBytes"/> bytes of UTF-8.</summary>
    public static OptionType<string> ShortText(string name, int maxBytes) => new TextType(
        name, $"at most {maxBytes} bytes without control characters", t => Encoding.UTF8.GetByteCount(t) <= maxBytes && !t.Any(char.IsControl), isReadAnyway: true);

    /// <summary>A whole number from <paramref name="min"/> to <paramref name="max"/>, both included.</summary>
    public static OptionType<int> Number(int min, int max) => new NumberType(min, max);

    /// <summary>
    /// A duration from <paramref name="min"/> to <paramref name="max"/> (24 days if not given); <paramref name="zero"/>, if
    /// given, allows 0 and says what it means.
    /// </summary>
    public static OptionType<TimeSpan> Duration(TimeSpan min, TimeSpan? max = null, string? zero = null) => new DurationType(min, max ?? LongestTimer, zero);

    /// <summary>A size in bytes from <paramref name="min"/> to <paramref name="max"/>.</summary>
    public static OptionType<long> Size(long min, long max) => new SizeType(min, max);

    /// <summary>One of a few words.</summary>
    public static OptionType<TValue> Choice<TValue>(params IReadOnlyList<(string Word, TValue Value)> choices) => new ChoiceType<TValue>(choices);

    /// <summary>Several values of one type.</summary>
    public static OptionType<IReadOnlyList<TItem>> List<TItem>(OptionType<TItem> item) => new ListType<TItem>(item);

    /// <summary>
    /// Several values, read by a parser that takes what was given (each may hold several) and adds a message for each thing that is wrong.
    /// </summary>
    public static OptionType<IReadOnlyList<TItem>> List<TItem>(
        string name, string allowed, Func<IEnumerable<string>, ICollection<string>, IReadOnlyList<TItem>> parse, Func<TItem, string> format, MappingReader? readMapping = null) =>
        new ParsedListType<TItem>(name, allowed, parse, format) { ReadMapping = readMapping };

    /// <summary>Several values with names. The file may have them as a mapping, which <paramref name="parse"/> gets as a JSON object.</summary>
    public static OptionType<IReadOnlyList<TItem>> Map<TItem>(
        string name, string allowed, Func<IEnumerable<string>, ICollection<string>, IReadOnlyList<TItem>> parse, Func<TItem, string> format) =>
        new ParsedListType<TItem>(name, allowed, parse, format) { IsMap = true };

    /// <summary>
    /// Several objects: each is read from JSON, which a YAML file may write as a mapping (its scalars are strings then), by a reader that adds a message for each thing that is wrong and gives null then.
    /// </summary>
    public static OptionType<IReadOnlyList<TItem>> Objects<TItem>(string name, string allowed, Func<JsonElement, ICollection<string>, TItem?> read, Func<TItem, string> format)
        where TItem : class => new ObjectListType<TItem>(name, allowed, read, format);

    /// <summary>A text with a rule of its own (that may also be left to <see cref="Definitions.OptionSet{T}.Rule"/>).</summary>
    public static OptionType<string> Matching(string name, string allowed, Func<string, bool> isValid) => new TextType(name, allowed, isValid);

    /// <summary>The same, but only what comes into force is held to <paramref name="isValid"/>: a file may have a placeholder that a variable or a flag overrules.</summary>
    public static OptionType<string> MatchingInForce(string name, string allowed, Func<string, bool> isValid) => new TextType(name, allowed, isValid, isReadAnyway: true);

    /// <summary>A value that is read and written by delegates; the reader gives null for what is not allowed.</summary>
    public static OptionType<TValue> Parsed<TValue>(string name, string allowed, Func<string, TValue?> parse, Func<TValue, string> format)
        where TValue : class => new ParsedType<TValue>(name, allowed, parse, format);

    /// <summary>A DNS name or an IP address.</summary>
    public static OptionType<string> Host { get; } = Matching("name", "a host name", HostName.IsValid);

    /// <summary>An absolute URL with one of <paramref name="schemes"/> and a host.</summary>
    public static OptionType<string> Url(params IReadOnlyList<string> schemes) =>
        new TextType(
            "url",
            $"a URL such as {schemes[0]}://host:port, beginning with {string.Join(" or ", schemes.Select(s => s + "://"))}",
            t => HostName.TryParseUrl(t, out var url) && schemes.Contains(url.Scheme) && url.Host.Length > 0 && !HasUserInfo(url));

    // In https://ann:123#x@host, the user looks like a host and the password's first digits like a port.
    private static bool HasUserInfo(Uri url) => url.UserInfo.Length > 0 || url.Fragment.Contains('@', StringComparison.Ordinal);
}
