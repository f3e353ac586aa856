using Pico.Agent.Net;

namespace Pico.Tests.Agent.Net;

/// <summary>The kernel's tables of TCP sockets, as a little-endian machine prints them.</summary>
public sealed class TcpTableTests : IDisposable
{
    private const string Headings = "  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode\n";

    private readonly TempFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void Listeners_OfBothFamilies_AreRead_AndNothingAfterThem()
    {
        _folder.Write("tcp", Headings + Row("0100007F:1F90", "0A") + Row("0500090A:8000", "06") + "no row\n");
        _folder.Write("tcp6", Headings + Row("00000000000000000000000001000000:0050", "0A") + Row("B80D0120000000000000000005000000:01BB", "0A"));

        Assert.Equal(["127.0.0.1:8080", "[::1]:80", "[2001:db8::5]:443"], new TcpTable(_folder.Path).ReadListeners().Select(local => $"{local}"));
    }

    [Fact]
    public void OpenSockets_AmongManyClosedOnes_AreReadWithLittleMemory()
    {
        var closed = string.Concat(Enumerable.Repeat(Row("0500090A:8000", "06"), 30_000));
        _folder.Write("tcp", Headings + Row("00000000:0001", "0A") + closed + Row("0500090A:0002", "01") + Row("0500090A:0003", "08"));
        var before = GC.GetAllocatedBytesForCurrentThread();

        var sockets = new TcpTable(_folder.Path).ReadOpenSockets().ToArray();

        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 256 * 1024);
        Assert.Equal(["0.0.0.0:1", "10.9.0.5:2", "10.9.0.5:3"], sockets.Select(local => $"{local}"));
    }

    [Fact]
    public void Table_ThatIsMissing_IsAnError_NotAnEmptyList() => Assert.ThrowsAny<IOException>(() => new TcpTable(_folder.Path).ReadListeners().ToArray());

    private static string Row(string local, string state) =>
        $"   0: {local} 00000000:0000 {state} 00000000:00000000 00:00000000 00000000     0        0 0 1 0000000000000000".PadRight(149) + "\n";
}
