using System.Text.Json;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Failures;

/// <summary>Server and agent under gVisor, whose kernel answers every question about a connection's counters with zero.</summary>
public sealed class SandboxTests(ITestOutputHelper output)
{
    [Fact]
    [Slow]
    public async Task UnderGVisor_APostArrivesOnce_ACloseIsPassedOnWithoutAWait_AndASlowClientGetsAll()
    {
        if (!Environment.IsPrivilegedProcess)
            throw Tool.Lacking("Only root may start gVisor.");
        using var folder = new TempFolder();
        IReadOnlyList<string> agent = PicoProgram.NativeAgent is { } native ? [native] : PicoProgram.Pico;
        var script = Path.Combine(AppContext.BaseDirectory, "Peers", "sandboxed.py");

        // Without the host's network, the sandbox has a loopback of its own, and gVisor's TCP on it.
        var result = await new Command(
            new("runsc", "runsc"), "--root", folder.Path, "--network=none", "--ignore-cgroups", "do",
            Tool.Python.Require(), script, JsonSerializer.Serialize(PicoProgram.Pico), JsonSerializer.Serialize(agent))
        { Timeout = TimeSpan.FromMinutes(5) }.RunAsync();

        output.WriteLine(result.Text + result.Error);
        var seen = JsonElement.Parse(result.Succeeded().Text);
        Assert.True(seen.GetProperty("acknowledged").GetInt64() == 0, "This gVisor counts acknowledged bytes, so the test shows nothing.");
        Assert.Equal(3, seen.GetProperty("posts").GetInt32());
        Assert.Equal([502, 502, 502], seen.GetProperty("statuses").EnumerateArray().Select(status => status.GetInt32()));
        // An agent that waits for the counter takes more than a second each time.
        Assert.InRange(seen.GetProperty("quickestClose").GetDouble(), 0, 1);
        Assert.True(seen.GetProperty("isLargeAnswerWhole").GetBoolean());
    }
}
