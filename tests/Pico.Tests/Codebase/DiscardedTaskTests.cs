using System.Reflection;
using System.Reflection.Emit;
using Pico.Core.Tasks;

namespace Pico.Tests.Codebase;

/// <summary>
/// A task that nobody awaits gets its owner from <see cref="BackgroundTask"/>. This reads the compiled code, which shows every discard in the
/// same way: <c>_ =</c>, a bare call, or a lambda without a result.
/// </summary>
public sealed class DiscardedTaskTests
{
    private const BindingFlags Declared =
        BindingFlags.DeclaredOnly | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.Instance | BindingFlags.Static;

    private static readonly Dictionary<short, OpCode> Codes =
        typeof(OpCodes).GetFields().Select(field => (OpCode)field.GetValue(null)!).ToDictionary(code => code.Value);

    [Fact]
    public void Product_DiscardsNoTask() =>
        Assert.Empty(ProductAssemblies.All.SelectMany(assembly => assembly.GetTypes()).Where(type => type != typeof(BackgroundTask)).SelectMany(FindDiscards));

    [Fact]
    public void EachWayToDiscard_IsFound() =>
        Assert.Equal(3, typeof(Examples).GetNestedTypes(Declared).Append(typeof(Examples)).SelectMany(FindDiscards).Count());

    private static IEnumerable<string> FindDiscards(Type type) =>
        from method in type.GetMethods(Declared).Concat<MethodBase>(type.GetConstructors(Declared))
        from called in FindIgnoredCalls(method)
        where called.ReturnType.IsAssignableTo(typeof(Task)) || called.ReturnType.Name.StartsWith(nameof(ValueTask), StringComparison.Ordinal)
        where called.Name is not ("GetResult" or "get_Current") // the finished task of Task.WhenAny or Task.WhenEach
        // That task only says when the callbacks have run, and all of them run even if one throws.
        where called.DeclaringType != typeof(CancellationTokenSource)
        select $"{type.FullName}.{method.Name} discards {called.Name}";

    private static IEnumerable<MethodInfo> FindIgnoredCalls(MethodBase method)
    {
        var body = method.GetMethodBody()?.GetILAsByteArray() ?? [];
        var methodArguments = method.IsGenericMethod ? method.GetGenericArguments() : null;
        for (var at = 0; at < body.Length;)
        {
            var code = Codes[body[at] == 0xFE ? (short)(0xFE00 | body[at + 1]) : body[at]];
            var operand = at + code.Size;
            at = operand + SizeOf(code.OperandType, body, operand);
            var isIgnoredCall = (code == OpCodes.Call || code == OpCodes.Callvirt) && body[at] == OpCodes.Pop.Value;
            if (!isIgnoredCall)
                continue;
            if (method.Module.ResolveMethod(BitConverter.ToInt32(body, operand), method.DeclaringType!.GetGenericArguments(), methodArguments) is MethodInfo called)
                yield return called;
        }
    }

    private static int SizeOf(OperandType operand, byte[] body, int at) => operand switch
    {
        OperandType.InlineNone => 0,
        OperandType.ShortInlineBrTarget or OperandType.ShortInlineI or OperandType.ShortInlineVar => 1,
        OperandType.InlineVar => 2,
        OperandType.InlineI8 or OperandType.InlineR => 8,
        OperandType.InlineSwitch => 4 + (4 * BitConverter.ToInt32(body, at)),
        _ => 4,
    };

    private static class Examples
    {
        public static Action Lambda => static () => WorkAsync();

        public static void Discard() => _ = WorkAsync();

        public static void Call() => WorkAsync();

        public static async Task AwaitAsync() => await WorkAsync();

        private static Task<int> WorkAsync() => Task.FromResult(1);
    }
}
