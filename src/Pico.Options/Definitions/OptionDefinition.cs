using System.Collections.Frozen;
using Pico.Core;
using Pico.Core.Net;
using Pico.Options.Types;

namespace Pico.Options.Definitions;

/// <summary>One option: its name, from which the flag, the environment variable and the key in the file follow, and what it is for.</summary>
public sealed class OptionDefinition
{
    /// <summary>What every environment variable of Pico begins with.</summary>
    public const string VariablePrefix = "PICO_";

    /// <summary>
    /// The words in the names of options that guard something.
    /// The <c>config</c> file may hold all others, and a port without its <c>bind</c> listens everywhere.
    /// </summary>
    private static readonly FrozenSet<string> GuardWords = FrozenSet.Create("auth", "bind", "ca", "config", "key", "keys", "secret", "tls", "token");

    internal OptionDefinition(string name, string typeName, string allowed, string defaultText, string description, bool isSecret, bool isList, bool isSwitch)
    {
        Name = name;
        Flag = "--" + name;
        Variable = VariablePrefix + name.Replace('.', '_').Replace('-', '_').ToUpperInvariant();
        TypeName = typeName;
        Allowed = allowed;
        DefaultText = defaultText;
        Description = description;
        IsSecret = isSecret;
        IsList = isList;
        IsSwitch = isSwitch;
    }

    /// <summary>The name, which is also the key in the file: <c>proxy.bind-addr</c> stands under <c>proxy:</c> as <c>bind-addr:</c>.</summary>
    public string Name { get; }

    /// <summary>The flag: <c>--proxy.bind-addr</c>.</summary>
    public string Flag { get; }

    /// <summary>The environment variable: <c>PICO_PROXY_BIND_ADDR</c>.</summary>
    public string Variable { get; }

    /// <summary>The kind of value in a word.</summary>
    public string TypeName { get; }

    /// <summary>What is allowed, in words for people.</summary>
    public string Allowed { get; }

    /// <summary>The default as it would be written; empty if there is none.</summary>
    public string DefaultText { get; }

    /// <summary>What the option does, one or two sentences.</summary>
    public string Description { get; }

    /// <summary>True if the value is never shown.</summary>
    public bool IsSecret { get; }

    /// <summary>True if the option takes several values.</summary>
    public bool IsList { get; }

    /// <summary>True if the values of the list may be objects: JSON, or mappings in the file.</summary>
    public bool HasObjects { get; internal init; }

    /// <summary>The only words that are allowed; empty if there are others.</summary>
    public IReadOnlyList<string> Choices { get; internal init; } = [];

    /// <summary>What a change of it does to a vendor's access; null if it does not say, and then every change widens.</summary>
    public ChangeRule? Effect { get; internal init; }

    /// <summary>True if the value is the path of a file, or a list of them.</summary>
    public bool IsFile => TypeName.StartsWith("file", StringComparison.Ordinal);

    /// <summary>
    /// True for security options, whose absence can leave a port unprotected. Decided by the words of the name: <c>upstream.auth.issuer</c>,
    /// <c>cluster.key-files</c>, <c>token-file</c>.
    /// </summary>
    public bool IsGuard => Name.Split('.', '-').Any(GuardWords.Contains);

    /// <summary>True if the flag can stand alone.</summary>
    public bool IsSwitch { get; }

    /// <summary>True if the file may have the whole value as a mapping.</summary>
    internal bool IsMap { get; init; }

    /// <summary>Reads an item of the list that the file has as a mapping; null if items are text only.</summary>
    internal MappingReader? ReadMapping { get; init; }

    private bool IsUrl => TypeName.StartsWith("url", StringComparison.Ordinal);

    /// <summary>An option of another program, known by its name alone. A name that ends in a dot stands for a whole group.</summary>
    internal static OptionDefinition Foreign(string name) => new(name, "", "", "", "", isSecret: false, isList: false, isSwitch: false);

    /// <summary>True if this stands for a whole group, and <paramref name="key"/> is a name or a variable in it.</summary>
    internal bool IsGroupOf(string key) => Name.EndsWith('.') && (key.StartsWith(Name, StringComparison.Ordinal) || key.StartsWith(Variable, StringComparison.Ordinal));

    /// <summary>The same option with another default.</summary>
    internal OptionDefinition WithDefault(string defaultText) => new(Name, TypeName, Allowed, defaultText, Description, IsSecret, IsList, IsSwitch)
    {
        HasObjects = HasObjects,
        IsMap = IsMap,
        Choices = Choices,
        ReadMapping = ReadMapping,
        Effect = Effect,
    };

    /// <summary>The error message for an invalid value.</summary>
    internal string Refuse(RefusedValue refused) => refused.Reason ?? $"'{Quote(refused.Item)}' {refused.Flaw ?? $"is not valid; expected {Allowed}"}";

    /// <summary>The value as it may be shown.</summary>
    internal string Show(string value) => IsSecret && value.Length > 0 ? Secrets.Mask : IsUrl ? Secrets.HideInUrl(value) : Secrets.HideUserInfo(value);

    /// <summary>A refused value as a message may quote it. People also give a secret itself to the option that takes its file.</summary>
    internal string Quote(string value) =>
        IsFile && IsGuard && Secrets.LooksRandom(value) ? Secrets.Mask
        : !IsSecret && IsUrl ? Secrets.Hide(UrlText.HideSecrets(value))
        : Secrets.Hide(Show(value));
}
