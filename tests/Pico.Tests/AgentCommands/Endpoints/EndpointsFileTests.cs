using System.Diagnostics;
using Pico.Agent.Endpoints;
using Pico.AgentCommands.Endpoints;
using Pico.Tests.Fixtures.Agent;

namespace Pico.Tests.AgentCommands.Endpoints;

/// <summary>The watched file, on a real file system.</summary>
public sealed class EndpointsFileTests : IDisposable
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(20);

    private readonly string _folder = Directory.CreateTempSubdirectory("pico-").FullName;
    private readonly EndpointTable _table = new(PacedClock.Shared);
    private readonly RecordingLogger _log = new();
    private readonly CancellationTokenSource _stop = new();

    private string FilePath => Path.Combine(_folder, "agent.yaml");

    [Fact]
    public async Task ChangedFile_TakesEffect_WithoutTouchingTheOthers()
    {
        await File.WriteAllTextAsync(FilePath, Yaml(("a", 1), ("b", 2)), TestContext.Current.CancellationToken);
        var watching = Start(out var errors);
        Assert.Empty(errors);
        var a = _table.Endpoints["a"];
        var changed = _table.Changed;

        Replace(Yaml(("a", 1), ("c", 3)));
        await changed.WaitAsync(Patience, PacedClock.Shared, TestContext.Current.CancellationToken);

        Assert.Equal(["a", "c"], _table.Endpoints.Keys.Order(StringComparer.Ordinal));
        Assert.Same(a, _table.Endpoints["a"]);
        await StopAsync(watching);
    }

    [Fact]
    public async Task LinkedFolder_ReplacedAtomically_TakesEffect()
    {
        // As the kubelet does it: agent.yaml → ..data/agent.yaml, ..data → ..1, and then ..data is renamed over.
        Write("..1", Yaml(("a", 1)));
        File.CreateSymbolicLink(Path.Combine(_folder, "..data"), "..1");
        File.CreateSymbolicLink(FilePath, Path.Combine("..data", "agent.yaml"));
        var watching = Start(out var errors);
        Assert.Empty(errors);
        var changed = _table.Changed;

        Write("..2", Yaml(("b", 2)));
        File.CreateSymbolicLink(Path.Combine(_folder, "..data_tmp"), "..2");
        // A link to a folder is no file to File.Move.
        var replacesLink = OperatingSystem.IsLinux() ? "-T" : "-h";
        using (var rename = Process.Start("mv", [replacesLink, Path.Combine(_folder, "..data_tmp"), Path.Combine(_folder, "..data")]))
            await rename.WaitForExitAsync(TestContext.Current.CancellationToken);
        await changed.WaitAsync(Patience, PacedClock.Shared, TestContext.Current.CancellationToken);

        Assert.Equal(["b"], _table.Endpoints.Keys);
        await StopAsync(watching);
    }

    [Fact]
    public async Task BrokenFile_IsReported_AndTheLastGoodOneStays()
    {
        Replace(Yaml(("a", 1)));
        var watching = Start(out _);

        Replace("endpoints:\n- id: a\n  colour: red\n");
        await _log.WaitForAsync("agent.yaml:3", Patience);
        Assert.Equal(["a"], _table.Endpoints.Keys);
        var changed = _table.Changed;
        Replace(Yaml(("b", 2)));
        await changed.WaitAsync(Patience, PacedClock.Shared, TestContext.Current.CancellationToken);

        Assert.Equal(["b"], _table.Endpoints.Keys);
        await StopAsync(watching);
    }

    [Fact]
    public async Task MissingFile_IsWaitedFor_AndAtFirstStaysInForceWhenItGoesAway()
    {
        var watching = Start(out var errors);
        Assert.Empty(errors);
        Assert.Empty(_table.Endpoints);
        var changed = _table.Changed;

        Replace(Yaml(("a", 1)));
        await changed.WaitAsync(Patience, PacedClock.Shared, TestContext.Current.CancellationToken);
        File.Delete(FilePath);
        await _log.WaitForAsync("can no longer be read", Patience);

        Assert.Equal(["a"], _table.Endpoints.Keys);
        await StopAsync(watching);
    }

    [Theory]
    [InlineData(20, 1)]
    [InlineData(25, 0)]
    public void DeletedFile_WithdrawsItsEndpoints_After25Seconds_UntilItReturns(int seconds, int served)
    {
        var time = new TestClock();
        var file = new EndpointsFile(FilePath, "", [], time, _log);
        Replace(Yaml(("a", 1)));
        file.Load();

        File.Delete(FilePath);
        file.Load();
        time.Advance(TimeSpan.FromSeconds(seconds));
        file.Load();

        Assert.Equal(served, file.Endpoints.Count);
        Replace(Yaml(("a", 1)));
        file.Load();
        Assert.Single(file.Endpoints);
        Assert.Empty(file.Problems);
    }

    [Fact]
    public void EmptiedFile_WithdrawsItsEndpoints_OnlyIfItStaysEmpty()
    {
        var time = new TestClock();
        var file = new EndpointsFile(FilePath, "", [], time, _log);
        Replace(Yaml(("a", 1)));
        file.Load();

        Replace("");
        file.Load();
        time.Advance(TimeSpan.FromSeconds(4));
        file.Load();
        Assert.Single(file.Endpoints);
        time.Advance(TimeSpan.FromSeconds(1));
        file.Load();

        Assert.Empty(file.Endpoints);
    }

    [Fact]
    public void EndpointOfAFlag_InTheFileToo_IsRefused()
    {
        Replace(Yaml(("flag", 1)));

        Start(out var errors, new EndpointSpec { Id = "flag", Target = new ServiceTarget("localhost", 9) });

        Assert.Contains("\"flag\" is defined twice", Assert.Single(errors), StringComparison.Ordinal);
    }

    [Fact]
    public async Task HostName_WithoutAnAsciiForm_IsLogged_AndTheFileIsStillWatched()
    {
        Replace(Yaml(("a", 1)));
        var watching = Start(out _);

        Replace(Yaml(("a", 1)) + "- {id: net, protocol: proxy, allow: ['1\u05D5.corp:5432']}\n");
        await _log.WaitForAsync("1\u05D5.corp", Patience);

        Assert.Equal(["a"], _table.Endpoints.Keys);
        Assert.DoesNotContain("internal error", $"{_log}", StringComparison.Ordinal);
        var changed = _table.Changed;
        Replace(Yaml(("b", 2)));
        await changed.WaitAsync(Patience, PacedClock.Shared, TestContext.Current.CancellationToken);
        await StopAsync(watching);
    }

    [Fact]
    public void Exception_WhileAChangeIsParsed_IsReported_AndTheLastContentStays()
    {
        List<EndpointSpec> fromFlags = [];
        var file = new EndpointsFile(FilePath, "", fromFlags, PacedClock.Shared, _log);
        Replace(Yaml(("a", 1)));
        file.Load();

        fromFlags.Add(null!); // no known content makes the parser throw
        Replace(Yaml(("b", 2)));

        Assert.Contains(nameof(NullReferenceException), Assert.Single(file.Load()), StringComparison.Ordinal);
        Assert.Equal("a", Assert.Single(file.Endpoints).Id);
        Assert.Single(file.Problems);
    }

    public void Dispose()
    {
        _stop.Cancel();
        _stop.Dispose();
        _table.Dispose();
        _log.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    private static string Yaml(params (string Id, int Port)[] endpoints) =>
        "endpoints:\n" + string.Concat(endpoints.Select(e => $"- id: {e.Id}\n  address: {e.Port}\n"));

    private Task Start(out IReadOnlyList<string> errors, params EndpointSpec[] fromFlags)
    {
        _table.Update(fromFlags);
        var file = new EndpointsFile(FilePath, "", fromFlags, PacedClock.Shared, _log);
        errors = file.Load();
        void Serve() => _table.Update([.. fromFlags, .. file.Endpoints]);
        Serve();
        return file.WatchAsync(Serve, _stop.Token);
    }

    private async Task StopAsync(Task watching)
    {
        await _stop.CancelAsync();
        await watching;
    }

    private void Replace(string content)
    {
        File.WriteAllText(FilePath + ".new", content);
        File.Move(FilePath + ".new", FilePath, overwrite: true);
    }

    private void Write(string folder, string content) =>
        File.WriteAllText(Path.Combine(Directory.CreateDirectory(Path.Combine(_folder, folder)).FullName, "agent.yaml"), content);
}
