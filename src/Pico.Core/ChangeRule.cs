namespace Pico.Core;

/// <summary>How an edit of an agent's configuration affects what the vendor (who runs the servers) can reach in the customer's network.</summary>
public enum Effect
{
    /// <summary>The change neither widens nor narrows access.</summary>
    Changes,

    /// <summary>The change reduces access.</summary>
    Narrows,

    /// <summary>The change allows more access, allows it for longer, or logs less.</summary>
    Widens,
}

/// <summary>What the agent does with the file that an option names.</summary>
public enum FileUse
{
    /// <summary>The option names no file.</summary>
    None,

    /// <summary>The agent only reads the file, such as a CA bundle, and neither sends it nor uses it on the vendor's behalf.</summary>
    Read,

    /// <summary>The agent sends the file's content over the network.</summary>
    Sent,

    /// <summary>The agent uses the file as a credential.</summary>
    Login,

    /// <summary>The file's content determines what can be reached through the agent.</summary>
    Obeyed,

    /// <summary>The agent writes it.</summary>
    Written,
}

/// <summary>
/// Decides how a change of one option or endpoint setting affects the vendor's access, for <c>pico-agent install</c>.
/// Each option declares its rule in its definition. Without a rule, every change counts as widening access.
/// </summary>
public sealed class ChangeRule
{
    private readonly Func<object?, object?, Effect> _evaluate;

    private ChangeRule(string reason, Func<object?, object?, Effect> evaluate, FileUse file = FileUse.None) =>
        (Reason, _evaluate, File) = (reason, evaluate, file);

    /// <summary>The rule that every change widens access.</summary>
    public static ChangeRule Widens { get; } = new("", static (_, _) => Effect.Widens);

    /// <summary>Why some changes do not widen access; empty if all do.</summary>
    public string Reason { get; }

    /// <summary>What the agent does with the file that the value names.</summary>
    public FileUse File { get; }

    /// <summary>Creates a rule under which no change affects access. <paramref name="reason"/> explains why.</summary>
    public static ChangeRule Harmless(string reason) => new(reason, static (_, _) => Effect.Changes);

    /// <summary>
    /// Creates a rule in which <paramref name="evaluate"/> compares the old and new values. <paramref name="reason"/> says which changes do not widen access.
    /// </summary>
    public static ChangeRule By<T>(string reason, Func<T, T, Effect> evaluate) => new(reason, (before, after) => evaluate((T)before!, (T)after!));

    /// <summary>
    /// Creates a rule for a limit. A change narrows access if <paramref name="isStricter"/> returns true for the old and new values, and otherwise widens it.
    /// </summary>
    public static ChangeRule Limit<T>(Func<T, T, bool> isStricter) =>
        By<T>("a stricter limit reduces access", (before, after) => isStricter(before, after) ? Effect.Narrows : Effect.Widens);

    /// <summary>
    /// Creates a rule for an option that grants access.
    /// A change narrows access if <paramref name="isOff"/> returns true for the new value, and otherwise widens it.
    /// </summary>
    public static ChangeRule Opens<T>(Func<T, bool> isOff) =>
        By<T>("turning it off reduces access", (_, after) => isOff(after) ? Effect.Narrows : Effect.Widens);

    /// <summary>
    /// Creates a rule for the path of a file that is sent out or used on the vendor's behalf.
    /// Changing the path counts as harmless, because <c>install</c> checks the file separately (<c>KnownFiles</c>).
    /// </summary>
    public static ChangeRule OfFile(FileUse use) => Harmless("the referenced file is evaluated separately").Naming(use);

    /// <summary>Returns a copy of this rule that marks the value as a file path.</summary>
    public ChangeRule Naming(FileUse use) => new(Reason, _evaluate, use);

    /// <summary>The effect of the change between two values that differ.</summary>
    public Effect Evaluate(object? before, object? after) => _evaluate(before, after);
}
