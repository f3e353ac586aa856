namespace Pico.Options.Definitions;

/// <summary>What a change of an agent's file does to the vendor's access.</summary>
public enum Effect
{
    /// <summary>It neither widens nor narrows it.</summary>
    Changes,

    /// <summary>It takes something away.</summary>
    Narrows,

    /// <summary>It lets more in, or for longer, or records less.</summary>
    Widens,
}

/// <summary>What the agent does with the file that an option names.</summary>
public enum FileUse
{
    /// <summary>The option names no file.</summary>
    None,

    /// <summary>The agent reads it, and its content neither leaves the machine nor acts for the vendor.</summary>
    Read,

    /// <summary>The agent sends its content.</summary>
    Sent,

    /// <summary>The agent logs in with it.</summary>
    Login,

    /// <summary>Its content says what the vendor can reach.</summary>
    Obeyed,

    /// <summary>The agent writes it.</summary>
    Written,
}

/// <summary>
/// What a change of one option or endpoint setting does to the vendor's access. Each declares its rule where it is defined, and
/// <c>pico-agent install</c> asks it. One without a rule widens.
/// </summary>
public sealed class ChangeRule
{
    private readonly Func<object?, object?, Effect> _judge;

    private ChangeRule(string reason, Func<object?, object?, Effect> judge, FileUse file = FileUse.None) => (Reason, _judge, File) = (reason, judge, file);

    /// <summary>Every change widens.</summary>
    public static ChangeRule Widens { get; } = new("", static (_, _) => Effect.Widens);

    /// <summary>Why some changes do not widen; empty if all do.</summary>
    public string Reason { get; }

    /// <summary>What the agent does with the file that the value names.</summary>
    public FileUse File { get; }

    /// <summary>No change widens or narrows, for that <paramref name="reason"/>.</summary>
    public static ChangeRule Harmless(string reason) => new(reason, static (_, _) => Effect.Changes);

    /// <summary><paramref name="judge"/> gets the values before and after. <paramref name="reason"/> says which changes do not widen.</summary>
    public static ChangeRule By<T>(string reason, Func<T, T, Effect> judge) => new(reason, (before, after) => judge((T)before!, (T)after!));

    /// <summary>A limit. It narrows if <paramref name="isStricter"/> holds for the values before and after, and else it widens.</summary>
    public static ChangeRule Limit<T>(Func<T, T, bool> isStricter) =>
        By<T>("a stricter limit takes something away", (before, after) => isStricter(before, after) ? Effect.Narrows : Effect.Widens);

    /// <summary>Something that opens access. It narrows if <paramref name="isOff"/> holds for the new value, and else it widens.</summary>
    public static ChangeRule Opens<T>(Func<T, bool> isOff) =>
        By<T>("turning it off takes something away", (_, after) => isOff(after) ? Effect.Narrows : Effect.Widens);

    /// <summary>
    /// The value is a file that leaves the machine or acts for the vendor. <c>install</c> judges that file by who has had it before,
    /// so the change of the path says nothing more.
    /// </summary>
    public static ChangeRule OfFile(FileUse use) => Harmless("the file that it names is judged by itself").Naming(use);

    /// <summary>This rule, for a value that is the path of a file.</summary>
    public ChangeRule Naming(FileUse use) => new(Reason, _judge, use);

    /// <summary>The effect of the change between two values that differ.</summary>
    public Effect Judge(object? before, object? after) => _judge(before, after);
}
