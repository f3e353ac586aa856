using System.Diagnostics;
using System.Runtime.CompilerServices;
using Pico.Resilience;

namespace Pico.Tests.Fixtures;

/// <summary>The code that has created a timer. A test passes <c>typeof(Linger)</c>, and adds the method only if the type has other timers too.</summary>
/// <param name="Type">The outermost type, without its type arguments.</param>
/// <param name="Method">The method's name, or null for all methods. A lambda counts as the method that contains it.</param>
internal readonly record struct TimerOwner(Type Type, string? Method = null)
{
    public static implicit operator TimerOwner(Type type) => new(type);

    /// <summary>Finds the owner of the timer that this thread is creating.</summary>
    /// <remarks>
    /// A callback in Pico's code names its owner. The callbacks of <c>Task.Delay</c> and the like belong to the runtime, so their owner is the nearest
    /// async method on the stack. Other methods do not count, because their frames vanish once the JIT inlines them.
    /// </remarks>
    public static TimerOwner Find(TimerCallback callback)
    {
        if (callback.Method is { DeclaringType: { } declaring, Name: var name } && IsIn(declaring, "Pico."))
            return Of(declaring, name);

        foreach (var frame in new StackTrace().GetFrames())
        {
            if (frame.GetMethod()?.DeclaringType is not { } type || !type.IsAssignableTo(typeof(IAsyncStateMachine)))
                continue;
            if (IsIn(type, "Polly.Retry"))
                return typeof(EndlessRetry);
            if (IsIn(type, "Polly.Timeout"))
                return typeof(TimeLimit);
            if (IsIn(type, "Pico."))
                return Of(type, type.Name);
        }

        return callback.Method.DeclaringType!;
    }

    /// <summary>True if <paramref name="other"/> is this method, or a method of this type.</summary>
    public bool Includes(TimerOwner other) => Type == other.Type && (Method is null || Method == other.Method);

    public override string ToString() => Method is null ? Type.Name : $"{Type.Name}.{Method}";

    private static bool IsIn(Type type, string prefix) => type.Namespace?.StartsWith(prefix, StringComparison.Ordinal) == true;

    // The compiler gives lambdas and state machines names such as <RunAsync>d__4, and puts them into nested types.
    private static TimerOwner Of(Type type, string name) => type.DeclaringType is { } outer
        ? Of(outer, name)
        : new(type.IsGenericType ? type.GetGenericTypeDefinition() : type, name.TrimStart('<').Split('>')[0]);
}
