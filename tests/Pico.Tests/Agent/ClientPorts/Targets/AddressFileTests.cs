using System.Diagnostics;
using System.Net;
using System.Text;
using Microsoft.Extensions.Logging;
using Pico.Agent;
using Pico.Agent.ClientPorts.Targets;
using Pico.Tests.Fixtures.Agent;

namespace Pico.Tests.Agent.ClientPorts.Targets;

/// <summary>The <c>ports-file</c>, whole and damaged. PICO_TEST_SEED repeats a run.</summary>
public sealed class AddressFileTests : IDisposable
{
    private const int Port = 15432;

    private readonly TempFolder _folder = new();
    private readonly RecordingLogger _log = new();
    private readonly Random _random = TestSeed.CreateRandom();

    private string Path => _folder.File("ports");

    private string[] Warnings => [.. _log.Messages.Where(line => line.Level == LogLevel.Warning).Select(line => line.Message)];

    [Fact]
    public void Store_AfterRandomChangesAndRestarts_HasTheSameAddresses_AndRepeatsNone()
    {
        var (random, store) = (_random, Open());
        var (expected, given) = (new Dictionary<string, IPAddress>(), new HashSet<IPAddress>());
        for (var step = 0; step < 3_000; step++)
        {
            var target = $"c{random.Next(40)}{(random.Next(2) == 0 ? "" : "/[fd00::5]:443")}";
            if (random.Next(100) == 0)
                store = Open();
            else if (expected.Remove(target))
                store.Remove(target);
            else
                Assert.True(given.Add(expected[target] = Add(store, target)));
        }

        Assert.Equal(expected, Open().Table.Addresses);
        Assert.Empty(Warnings);
    }

    [Fact]
    public void File_OfTargetsThatComeAndGo_StaysSmall()
    {
        var store = Open();
        for (var i = 0; i < 3 * AddressFile.Reservation; i++)
        {
            Add(store, "acme-db");
            store.Remove("acme-db");
        }

        Assert.InRange(File.ReadLines(Path).Count(), 1, (2 * AddressFile.Reservation) + 2);
    }

    [Fact]
    public void Read_OfARandomlyDamagedFile_NeverGivesAnAddressAnotherTarget()
    {
        var (random, store) = (_random, Open());
        var owners = Enumerable.Range(0, 12).Select(i => $"c{i}-db").ToDictionary(target => Add(store, target));
        store.Remove("c3-db");
        var whole = File.ReadAllBytes(Path);
        for (var i = 0; i < 3_000; i++)
        {
            var bytes = whole.ToList();
            for (var faults = random.Next(1, 4); faults > 0; faults--)
                Damage(bytes, random);

            var stored = new AddressLines(Port).Read(new StreamReader(new MemoryStream([.. bytes])));

            Assert.All(stored.Addresses, entry => Assert.Equal(owners[entry.Value], entry.Key));
        }
    }

    [Fact]
    public void Store_WhoseFileHasLostItsEnd_GivesNoneOfTheLostAddressesAgain()
    {
        var given = new HashSet<IPAddress>();
        for (var run = 0; run < 4; run++)
        {
            var store = Open();
            Assert.All(Enumerable.Range(0, 10), i => Assert.True(given.Add(Add(store, $"c{run}-{i}"))));
            File.WriteAllLines(Path, File.ReadAllLines(Path)[..2]);
        }
    }

    [Fact]
    public void Store_WithAnOlderCopyOfItsFile_DoesNotGoOnAtTheSameAddressEachTime()
    {
        Fill();
        var copy = File.ReadAllText(Path);

        var next = Enumerable.Range(0, 20).Select(_ =>
        {
            File.WriteAllText(Path, copy);
            return Add(Open(), "umbrella-db");
        });

        Assert.InRange(next.Distinct().Count(), 15, 20);
    }

    [Fact]
    public void Store_WithAnotherProgramsFile_KeepsACopy()
    {
        File.WriteAllText(Path, "ports: []\n");

        Assert.Empty(Open().Table.Addresses);

        Assert.Equal("ports: []\n", File.ReadAllText(Path + ".damaged"));
    }

    [Fact]
    public void Read_OfTwoFilesThatGiveOneAddressTwoTargets_BelievesNeither()
    {
        var (lines, address) = (new AddressLines(Port), IPAddress.Parse("127.83.4.17"));
        var (acme, globex) = (lines.WriteAdded("acme-db", address), lines.WriteAdded("globex-db", address));

        var stored = lines.Read(new StringReader(acme + globex + acme));

        Assert.Empty(stored.Addresses);
        Assert.Equal([2, 3], stored.DamagedLines);
    }

    [Theory]
    [InlineData("edited", "line 2 is corrupt", 1)]
    [InlineData("torn", "line 3 is corrupt", 1)]
    [InlineData("beheaded", "its beginning is missing", 2)]
    [InlineData("empty", "it is empty", 0)]
    [InlineData("zeros", "line 1 is corrupt", 0)]
    public void Store_WithADamagedFile_WarnsOnce_AndKeepsWhatIsWhole(string damage, string warning, int kept)
    {
        var before = Fill();
        var text = File.ReadAllText(Path);
        File.WriteAllText(Path, damage switch
        {
            "edited" => text.Replace("acme", "umbrella", StringComparison.Ordinal),
            "torn" => text[..^5],
            "beheaded" => text.Split('\n', 2)[1],
            "empty" => "",
            _ => new string('\0', text.Length),
        });

        var addresses = Open().Table.Addresses;

        Assert.Equal(kept, addresses.Count);
        Assert.All(addresses, entry => Assert.Equal(before[entry.Key], entry.Value));
        Assert.Equal(addresses, Open().Table.Addresses);
        Assert.StartsWith($"Cannot fully load the ports file {Path}: {warning}", Assert.Single(Warnings), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("utf-8", "\r\n")]
    [InlineData("utf-16", " \r\n\r\n")]
    public void Store_WithAFileThatAnEditorHasSaved_KeepsAll(string encoding, string lineEnd)
    {
        var before = Fill();
        File.WriteAllText(Path, File.ReadAllText(Path).TrimEnd().ReplaceLineEndings(lineEnd), Encoding.GetEncoding(encoding));

        Assert.Equal(before, Open().Table.Addresses);
        Assert.Empty(Warnings);
    }

    [Fact]
    public void Store_WithAnotherKey_KeepsAll_ButWithAnotherPort_Nothing()
    {
        var before = Fill();

        var rekeyed = Open(key: "fedcba9876543210").Table;
        Assert.Equal(before, rekeyed.Addresses);
        Assert.Equal(AddressPermutation.DeriveSeed(AddressTableTests.Key), rekeyed.Counter.Seed); // so deleted addresses do not come again
        Assert.Empty(Open(port: Port + 1).Table.Addresses);
        Assert.Contains("written for another port", Assert.Single(Warnings), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Store_WhoseFileIsDeletedOrEmptiedUnderIt_WritesAllAgainAtTheNextChange(bool isDeleted)
    {
        var store = Open();
        Add(store, "acme-db");
        File.WriteAllText(Path, "");
        if (isDeleted)
            File.Delete(Path);

        Add(store, "globex-db");

        Assert.Equal(store.Table.Addresses, Open().Table.Addresses);
    }

    [Fact]
    public void Store_WhoseFileCanOnlyBeRead_KeepsItsAddresses_AndGivesNewOnesOnlyOnceItCanWrite()
    {
        var before = Fill();
        var obstacle = Directory.CreateDirectory(Path + ".new"); // it stops root too

        var store = Open();
        var refusal = Assert.Throws<PortRefusalException>(() => Add(store, "umbrella-db"));

        Assert.Equal(before, store.Table.Addresses);
        Assert.StartsWith($"the ports file {Path} cannot be written: ", refusal.Message, StringComparison.Ordinal);
        Assert.Contains($"Cannot write the ports file {Path}", Assert.Single(Warnings), StringComparison.Ordinal);
        store.Remove("acme-db");
        obstacle.Delete();
        Add(store, "umbrella-db");
        Assert.Equal(["globex-db", "umbrella-db"], Open().Table.Addresses.Keys.Order(StringComparer.Ordinal));
    }

    [Theory]
    [InlineData("missing/ports", "no such file or directory")]
    [InlineData("folder", "it is a directory")]
    [InlineData("pipe", "it is not a regular file")]
    [InlineData("large", "it is larger than 10 MiB")]
    public async Task Store_WithAFileOfNoUse_RefusesToStart_AndSaysWhy(string name, string cause)
    {
        Directory.CreateDirectory(_folder.File("folder"));
        using (var large = File.Create(_folder.File("large")))
            large.SetLength(11 << 20);
        using (var making = Process.Start("mkfifo", [_folder.File("pipe")]))
            await making.WaitForExitAsync(TestContext.Current.CancellationToken);
        var file = new AddressFile(_folder.File(name), Port);

        var failure = Assert.Throws<AgentConfigurationException>(() => new AddressStore(AddressTableTests.Key, file, _random, PacedClock.Shared, _log));

        Assert.Contains($"The ports file {file.Path} cannot be used: {cause}", failure.Message, StringComparison.Ordinal);
    }

    public void Dispose()
    {
        _folder.Dispose();
        _log.Dispose();
    }

    private static IPAddress Add(AddressStore store, string target)
    {
        var address = store.Table.FindNext()!;
        store.Add(target, address);
        return address;
    }

    private static void Damage(List<byte> bytes, Random random)
    {
        var at = random.Next(bytes.Count);
        var length = Math.Min(random.Next(1, 50), bytes.Count - at);
        switch (random.Next(4))
        {
            case 0:
                bytes[at] ^= (byte)(1 << random.Next(8));
                break;
            case 1:
                bytes[at] = (byte)('0' + random.Next(10));
                break;
            case 2:
                bytes.RemoveRange(at, length);
                break;
            default:
                bytes.InsertRange(random.Next(bytes.Count), bytes.GetRange(at, length));
                break;
        }
    }

    private AddressStore Open(string key = AddressTableTests.Key, int port = Port) =>
        new(key, new AddressFile(Path, port), _random, PacedClock.Shared, _log);

    private Dictionary<string, IPAddress> Fill()
    {
        var store = Open();
        return new() { ["acme-db"] = Add(store, "acme-db"), ["globex-db"] = Add(store, "globex-db") };
    }
}
