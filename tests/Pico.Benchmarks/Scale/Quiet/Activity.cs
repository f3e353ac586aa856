using System.Globalization;
using Pico.TestSupport.Lines;

namespace Pico.Benchmarks.Scale.Quiet;

/// <summary>What a nearly idle process has done since this object was made. The CPU in <c>/proc</c> counts in steps of 10 ms, too coarse for it.</summary>
internal sealed class Activity(int processId)
{
    private const string Sleeps = "voluntary_ctxt_switches:";

    private readonly TimeSpan _cpu = Libc.ReadCpu(processId);
    private readonly Dictionary<string, long> _sleeps = ReadSleeps(processId);

    /// <summary>The CPU of all its threads.</summary>
    public TimeSpan CpuSince() => Libc.ReadCpu(processId) - _cpu;

    /// <summary>How often its threads went to sleep, and so woke. The kernel forgets the count of a thread that has ended.</summary>
    public long WakeUpsSince() => ReadSleeps(processId).Sum(thread => thread.Value - _sleeps.GetValueOrDefault(thread.Key));

    private static Dictionary<string, long> ReadSleeps(int processId)
    {
        Dictionary<string, long> threads = [];
        foreach (var thread in Directory.GetDirectories($"/proc/{processId}/task"))
        {
            try
            {
                var line = File.ReadLines($"{thread}/status").First(line => line.StartsWith(Sleeps, StringComparison.Ordinal));
                threads[thread] = long.Parse(line[Sleeps.Length..], CultureInfo.InvariantCulture);
            }
            catch (IOException)
            {
                // It has just ended.
            }
        }

        return threads;
    }
}
