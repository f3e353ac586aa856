using Pico.Core;
using Pico.Options.Types;

namespace Pico.Options.Definitions;

/// <summary>An option and where its value is kept in <typeparamref name="T"/>.</summary>
internal abstract class BoundOption<T>(OptionDefinition definition)
{
    public OptionDefinition Definition => definition;

    /// <summary>Sets the value from what a source gave. Gives what is wrong, in words for people; nothing is set then.</summary>
    public abstract IReadOnlyList<string> Apply(T target, IReadOnlyList<string> items);

    /// <summary>Validates the current value. The value in <paramref name="defaults"/> always passes, because it means unset.</summary>
    public abstract IEnumerable<OptionError> Check(T target, T defaults);

    /// <summary>The value that is set, as it would be written.</summary>
    public abstract string Read(T target);

    /// <summary>The same, as <see cref="Apply"/> takes it.</summary>
    public abstract IReadOnlyList<string> ReadItems(T target);

    /// <summary>What it does to a vendor's access that the value differs between the two.</summary>
    public abstract Effect Judge(T before, T after);
}

/// <summary>An option of <typeparamref name="T"/> itself.</summary>
internal sealed class BoundOption<T, TValue>(OptionDefinition definition, OptionType<TValue> type, Func<T, TValue> get, Action<T, TValue> set)
    : BoundOption<T>(definition)
{
    public override IReadOnlyList<string> Apply(T target, IReadOnlyList<string> items)
    {
        var refused = type.Parse(items, out var value);
        if (refused.Count == 0)
        {
            set(target, value!);
            return [];
        }

        // Parsers split a value and quote its parts. So the messages come from a second reading, of the value without its secrets.
        string[] quoted = [.. items.Select(Definition.Quote)];
        if (quoted.SequenceEqual(items))
            return [.. refused.Select(Definition.Refuse)];
        refused = Definition.IsSecret ? [] : type.Parse(quoted, out _);
        return refused.Count > 0 ? [.. refused.Select(Definition.Refuse)] : [Definition.Refuse(new RefusedValue(string.Join(',', quoted)))];
    }

    public override IEnumerable<OptionError> Check(T target, T defaults)
    {
        var value = get(target);
        return EqualityComparer<TValue>.Default.Equals(value, get(defaults))
            ? []
            : type.Refused(value).Select(v => new OptionError(Definition.Name, Definition.Quote(v), Definition.Allowed));
    }

    public override string Read(T target) => type.Format(get(target));

    public override IReadOnlyList<string> ReadItems(T target) => type.FormatItems(get(target));

    public override Effect Judge(T before, T after) => Definition.Effect?.Evaluate(get(before), get(after)) ?? Effect.Widens;
}

/// <summary>An option of a part of <typeparamref name="T"/>.</summary>
internal sealed class PartOption<T, TPart>(OptionDefinition definition, BoundOption<TPart> option, Func<T, TPart> part) : BoundOption<T>(definition)
{
    public override IReadOnlyList<string> Apply(T target, IReadOnlyList<string> items) => option.Apply(part(target), items);

    public override IEnumerable<OptionError> Check(T target, T defaults) => option.Check(part(target), part(defaults));

    public override string Read(T target) => option.Read(part(target));

    public override IReadOnlyList<string> ReadItems(T target) => option.ReadItems(part(target));

    public override Effect Judge(T before, T after) => option.Judge(part(before), part(after));
}
