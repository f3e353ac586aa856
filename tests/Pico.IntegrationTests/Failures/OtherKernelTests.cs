using System.Text.Json;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Failures;

/// <summary>The receive windows of an agent and of <c>forward</c> with a memory limit, where socket options are missing, ignored or faulty.</summary>
[Slow]
public sealed class OtherKernelTests(ITestOutputHelper output)
{
    /// <summary>A window begins at 10 KiB, or at 64 KiB where the kernel cannot unlock a buffer.</summary>
    private const int Grown = 96 * 1024;

    [Theory]
    [InlineData("5.15")]
    [InlineData("5.10")]
    [InlineData("pretends")]
    public Task Windows_WhereAFilterImitatesTheKernel_GrowWithoutTheClamp(string kernel) => AssertGrowthAsync(Tool.Python, [], kernel);

    [Fact]
    public async Task Windows_UnderGVisor_Grow()
    {
        if (!Environment.IsPrivilegedProcess)
            throw Tool.Lacking("Only root may start gVisor.");
        using var folder = new TempFolder();

        await AssertGrowthAsync(new("runsc", "runsc"), ["--root", folder.Path, "--network=none", "--ignore-cgroups", "do", Tool.Python.Require()], "as-it-is");
    }

    private async Task AssertGrowthAsync(Tool runner, string[] options, string kernel)
    {
        IReadOnlyList<string> agent = PicoProgram.NativeAgent is { } native ? [native] : PicoProgram.Pico;
        var script = Path.Combine(AppContext.BaseDirectory, "Peers", "receive_windows.py");
        var ports = JsonSerializer.Serialize(Enumerable.Range(0, 5).Select(_ => Ports.Free()));
        string[] arguments = [.. options, script, JsonSerializer.Serialize(PicoProgram.Pico), JsonSerializer.Serialize(agent), kernel, $"{Grown}", ports];

        var result = await new Command(runner, arguments) { Timeout = TimeSpan.FromMinutes(5) }.RunAsync();

        output.WriteLine(result.Text + result.Error);
        var windows = JsonElement.Parse(result.Succeeded().Text);
        Assert.InRange(windows.GetProperty("agent").GetInt32(), Grown, int.MaxValue);
        Assert.InRange(windows.GetProperty("forward").GetInt32(), Grown, int.MaxValue);
    }
}
