using Pico.AgentCommands.Endpoints;
using Pico.Tests.Fixtures.Agent;

namespace Pico.Tests.AgentCommands.Endpoints;

/// <summary>A slip in the endpoints file cancels no narrowing, and widens nothing.</summary>
public sealed class FaultyEndpointsFileTests : IDisposable
{
    private const string Db = "- id: db\n  address: tcp://db:1\n";
    private const string Net = "- id: net\n  address: proxy://\n  allow:\n  - a.corp:1\n";
    private const string Web = "- id: web\n  address: web:80\n";
    private const string Until = "  until: 2001-01-01T00:00Z\n";
    private const string Start = $"endpoints:\n{Db}{Net}  - b.corp:1\n- old/9\n{Web}";

    private static readonly string[] Slips =
        ["  colour: red\n", "  health: \"open\n", "\thealth: tcp\n", "  health-interval: soon\n", " health: [\n", "oops: 1\n"];

    private readonly TempFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void Narrowings_BesideAnySlipInAnotherEntry_AllHold_UntilTheFileIsMended() => Assert.All(Slips, slip =>
    {
        var file = Open();

        Edit(file, $"endpoints:\n{Db}{Until}{Net}- new/5\n{Web}{slip}");

        Assert.Equal(["db/tcp://db:1?until=2001-01-01T00:00:00Z", "net/proxy://?allow=a.corp:1", "web/http://web:80"], file.Endpoints.Select(e => $"{e}"));
        Assert.Contains("endpoints.yaml:", file.Problems[0], StringComparison.Ordinal);
        Edit(file, $"endpoints:\n{Db}- new/5\n");
        Assert.Equal(["db/tcp://db:1", "new/http://localhost:5"], file.Endpoints.Select(e => $"{e}"));
        Assert.Empty(file.Problems);
    });

    [Theory]
    [InlineData($"{Db}{Until}  colour: red\n", "db/tcp://db:1?until=2001-01-01T00:00:00Z")]
    [InlineData($"{Db}{Until}  health: \"open\n", "db/tcp://db:1?until=2001-01-01T00:00:00Z")]
    [InlineData($"{Db}{Db}{Until}", "db/tcp://db:1?until=2001-01-01T00:00:00Z")]
    [InlineData("- db/tcp://db:1?access=token&colour=red\n", "db/tcp://db:1?access=token")]
    [InlineData("- idd: db\n  address: tcp://db:1\n", "db/tcp://db:1")]
    [InlineData($"{Db}- until: 2001-01-01T00:00Z\n", "db/tcp://db:1?until=2001-01-01T00:00:00Z")]
    [InlineData("  id: db\n  address: tcp://db:1\n", "db/tcp://db:1")]
    [InlineData("- id: db\n  address: tcp://other:1\noops: 1\n", null)]
    [InlineData($"{Db}  untl: 2001-01-01T00:00Z\n", null)]
    [InlineData($"{Db}  until: tomorrow\n", null)]
    [InlineData("- id: db\n  address: tcp://other:1\n  colour: red\n", null)]
    public void Entry_WithASlip_KeepsItsLastFormWithinItsLimits_OrIsWithdrawn(string entry, string? expected)
    {
        var file = Open();

        Edit(file, $"endpoints:\n{Web}{entry}");

        Assert.Equal(expected, file.Endpoints.FirstOrDefault(e => e.Id == "db")?.ToString());
    }

    [Fact]
    public void List_InAFileWithASlip_LosesRules_ButGainsNone()
    {
        var file = Open();

        Edit(file, $"endpoints:\n{Net}  - 10.0.0.0/8:22\n{Until.TrimStart()}");

        Assert.Equal("net/proxy://?allow=a.corp:1", $"{file.Endpoints.Single()}");
    }

    [Fact]
    public void Limit_ThatSlipsOutOfItsEntry_StillHolds()
    {
        var file = Open();
        Edit(file, $"endpoints:\n{Db}{Until}");

        Edit(file, $"endpoints:\n{Db}{Until.TrimStart()}");

        Assert.NotNull(file.Endpoints.Single().Until);
    }

    [Fact]
    public void File_ThatIsDamagedAtRandom_NeverThrows_AndAddsNothingWhileItIsWrong()
    {
        var seed = TestSeed.Get();
        var random = new Random(seed);
        var served = Open().Endpoints;
        const string Marks = "\"'[]{}:-#&*?%,/ \t\n";
        for (var round = 0; round < 1000; round++)
        {
            var text = Start.Remove(random.Next(Start.Length - 3), random.Next(3));
            text = text.Insert(random.Next(text.Length), $"{Marks[random.Next(Marks.Length)]}");
            var failure = Record.Exception(() => Assert.Empty(FaultyEndpointsFile.Apply(text, served).ExceptBy(served.Select(e => e.Id), e => e.Id)));
            Assert.True(failure is null, $"PICO_TEST_SEED={seed}\n{text}\n{failure}");
        }
    }

    private EndpointsFile Open() => EndpointsFile.Open(_folder.Write("endpoints.yaml", Start), "", [], PacedClock.Shared, new RecordingLogger());

    private void Edit(EndpointsFile file, string text)
    {
        _folder.Write("endpoints.yaml", text);
        file.Load();
    }
}
