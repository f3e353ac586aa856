using System.Runtime.InteropServices;
using Pico.AgentCommands;

namespace Pico.Tests.AgentCommands;

/// <summary>An agent at rest returns memory to the system.</summary>
public sealed class IdleMemoryTests
{
    private const int BlockSize = 64 << 10;
    private const int Pairs = 500;

    [Fact]
    public void NativeMemory_ThatIsFreedBetweenLiveBlocks_IsReturned()
    {
        Assert.SkipUnless(File.Exists("/proc/self/pagemap"), "It needs Linux.");
        using var pages = File.OpenHandle("/proc/self/pagemap");
        var blocks = Enumerable.Range(0, Pairs).Select(_ => (Freed: Allocate(), Live: Allocate())).ToList();
        blocks.ForEach(pair => Marshal.FreeHGlobal(pair.Freed));

        IdleMemory.TrimNativeHeap();

        var (freed, live) = (blocks.Count(pair => HasMemory(pair.Freed)), blocks.Count(pair => HasMemory(pair.Live)));
        blocks.ForEach(pair => Marshal.FreeHGlobal(pair.Live));
        Assert.InRange(freed, 0, (live / 2) - 1); // other tests may have reused some

        // The two highest bits of a page's entry mean "present" and "swapped".
        bool HasMemory(nint block)
        {
            var entry = new byte[sizeof(ulong)];
            RandomAccess.Read(pages, entry, (block + (BlockSize / 2)) / Environment.SystemPageSize * entry.Length);
            return BitConverter.ToUInt64(entry) >> 62 != 0;
        }
    }

    private static nint Allocate()
    {
        var block = Marshal.AllocHGlobal(BlockSize);
        Marshal.WriteByte(block, BlockSize / 2, 1);
        return block;
    }
}
