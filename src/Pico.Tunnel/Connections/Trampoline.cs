using System.IO.Pipelines;
using System.Runtime.CompilerServices;

namespace Pico.Tunnel.Connections;

/// <summary>
/// Runs continuations on the thread that has queued them, once that thread has left the code that it is in. So they run without their caller's locks,
/// as on the thread pool, but no thread has to wake. A thread queues work only within a scope. Outside of one, the work goes to the thread pool.
/// </summary>
/// <remarks>The thread may serve sockets, so the work must neither block nor throw.</remarks>
public static class Trampoline
{
    /// <summary>The most that a scope runs. The rest goes to the thread pool, so that the thread returns to its other sockets.</summary>
    internal const int MaxSteps = 256;

    private static readonly Action<object?> Invoke = static action => ((Action)action!)();

    [ThreadStatic]
    private static int _depth;

    [ThreadStatic]
    private static Steps? _steps;

    /// <summary>When an awaiting method continues.</summary>
    internal enum Order
    {
        /// <summary>At once, within a scope.</summary>
        Now,

        /// <summary>After the work that is queued.</summary>
        Next,

        /// <summary>When no other work is left.</summary>
        Last,

        /// <summary>On the thread pool.</summary>
        Pool,
    }

    /// <summary>Queues the continuations of a pipe.</summary>
    public static PipeScheduler Scheduler { get; } = new QueueingScheduler();

    /// <summary>True within a scope.</summary>
    public static bool IsOn => _depth > 0;

    /// <summary>Continues within a scope, which ends when the method and its callers wait again. Await it only after a real wait, and without a lock.</summary>
    public static Awaitable Enter() => new(Order.Now);

    /// <summary>Continues after the work that is queued.</summary>
    public static Awaitable Yield() => new(Order.Next);

    /// <summary>Continues after all other work of the scope. A writer awaits it to send what that work has written.</summary>
    public static Awaitable YieldToEnd() => new(Order.Last);

    /// <summary>Continues on the thread pool, for work that may take long.</summary>
    public static Awaitable YieldToPool() => new(Order.Pool);

    /// <summary>Begins a scope. Nothing is awaited before <see cref="End"/>.</summary>
    internal static void Begin() => _depth++;

    /// <summary>Ends a scope. The outermost one runs the queued work.</summary>
    internal static void End()
    {
        try
        {
            if (_depth == 1)
                _steps?.Run();
        }
        finally
        {
            _depth--;
        }
    }

    /// <summary>Queues work that comes next, last or on the pool.</summary>
    internal static void Queue(Action<object?> action, object? state, Order order)
    {
        if (IsOn && order != Order.Pool)
            (_steps ??= new()).Add(action, state, order);
        else
            ThreadPool.UnsafeQueueUserWorkItem(action, state, preferLocal: false);
    }

    private static void Continue(Action continuation, Order order)
    {
        if (order != Order.Now)
        {
            Queue(Invoke, continuation, order);
            return;
        }

        Begin();
        try
        {
            continuation();
        }
        finally
        {
            End();
        }
    }

    /// <summary>A place where a method continues. Only an async method may await it.</summary>
    public readonly struct Awaitable : ICriticalNotifyCompletion
    {
        private readonly Order _order;

        internal Awaitable(Order order) => _order = order;

        /// <summary>True if the method goes on without a pause.</summary>
        public bool IsCompleted => _order == Order.Now && IsOn;

        /// <summary>It is its own awaiter.</summary>
        public Awaitable GetAwaiter() => this;

        /// <summary>It has no result.</summary>
        public void GetResult()
        {
        }

        /// <inheritdoc/>
        public void OnCompleted(Action continuation) => Continue(continuation, _order);

        /// <inheritdoc/>
        public void UnsafeOnCompleted(Action continuation) => Continue(continuation, _order);
    }

    /// <summary>One thread's queued work.</summary>
    private sealed class Steps
    {
        private readonly Queue<(Action<object?> Action, object? State)> _next = new();
        private readonly Queue<(Action<object?> Action, object? State)> _last = new();

        public void Add(Action<object?> action, object? state, Order order) => (order == Order.Last ? _last : _next).Enqueue((action, state));

        public void Run()
        {
            for (var count = 0; _next.TryDequeue(out var step) || _last.TryDequeue(out step); count++)
            {
                if (count < MaxSteps)
                    step.Action(step.State);
                else
                    ThreadPool.UnsafeQueueUserWorkItem(step.Action, step.State, preferLocal: false);
            }
        }
    }

    private sealed class QueueingScheduler : PipeScheduler
    {
        public override void Schedule(Action<object?> action, object? state) => Queue(action, state, Order.Next);
    }
}
