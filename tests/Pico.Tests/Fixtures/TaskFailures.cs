using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net.Sockets;
using Microsoft.Extensions.Logging;
using Pico.Core.Tasks;

[assembly: AssemblyFixture(typeof(TaskFailures))]

namespace Pico.Tests.Fixtures;

/// <summary>
/// Fails the test run if one of Pico's background tasks or loops has failed, or if nobody has observed the exception of one of its tasks.
/// A test that makes a task fail throws <see cref="InsufficientMemoryException"/>, which Pico takes for a lack of memory, and the runtime never throws.
/// </summary>
public sealed class TaskFailures : ILogger, IDisposable
{
    private static readonly ConcurrentQueue<(Exception? Failure, string Message)> Logged = [];
    private static readonly ConcurrentBag<Exception?> Expected = [];

    public TaskFailures()
    {
        TaskLog.Use(this);
        TaskScheduler.UnobservedTaskException += RecordUnobserved;
    }

    /// <summary>Waits until <paramref name="failure"/> is in the process's log, and returns that line.</summary>
    public static async Task<string> WhenLoggedAsync(Exception failure)
    {
        await Eventually.TrueAsync(() => CountOf(failure) > 0);
        return Logged.First(entry => entry.Failure == failure).Message;
    }

    /// <summary>For a test that makes the runtime itself run out of memory. Waits until <paramref name="job"/> has failed so, and accepts that once.</summary>
    public static async Task ExpectOutOfMemoryAsync(string job)
    {
        await Eventually.TrueAsync(() => Find() is not null);
        Expected.Add(Find());

        Exception? Find() => Logged
            .FirstOrDefault(entry => entry.Failure?.GetType() == typeof(OutOfMemoryException) && entry.Message.Contains(job, StringComparison.Ordinal)).Failure;
    }

    /// <summary>How often <paramref name="failure"/> is in the process's log.</summary>
    public static int CountOf(Exception failure) => Logged.Count(entry => entry.Failure == failure);

    public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) =>
        Logged.Enqueue((exception, formatter(state, exception)));

    public bool IsEnabled(LogLevel logLevel) => true;

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    public void Dispose()
    {
        // A task reports an unobserved exception when it is finalized.
        GC.Collect();
        GC.WaitForPendingFinalizers();
        var failures = Logged
            .Where(entry => entry.Failure is not InsufficientMemoryException && !Expected.Contains(entry.Failure))
            .Select(entry => $"{entry.Message} {entry.Failure}");
        if (failures.Distinct().ToArray() is { Length: > 0 } unplanned)
            Assert.Fail($"Background tasks have failed:\n{string.Join("\n\n", unplanned)}");
    }

    private static void RecordUnobserved(object? sender, UnobservedTaskExceptionEventArgs unobserved)
    {
        // A call that its caller has given up, as tests do at their end, can still meet the end of its connection.
        var unexpected = unobserved.Exception.InnerExceptions.Where(failure => failure is not (IOException or SocketException));
        foreach (var failure in unexpected.Where(HasLeftAMethodOfPico))
            Logged.Enqueue((failure, "Nobody has observed this:"));
    }

    // The last frame is the method whose task has ended with the exception.
    private static bool HasLeftAMethodOfPico(Exception failure) =>
        new StackTrace(failure).GetFrames().LastOrDefault()?.GetMethod()?.Module.Assembly is { } assembly && ProductAssemblies.All.Contains(assembly);
}
