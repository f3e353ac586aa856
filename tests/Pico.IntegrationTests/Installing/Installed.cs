namespace Pico.IntegrationTests.Installing;

/// <summary>What a user does with an installation.</summary>
internal static class Installed
{
    /// <summary>Options of <c>pico demo</c> that take no fixed port.</summary>
    public const string AnyPorts = "--proxy.bind-addr localhost:0 --upstream.bind-addr localhost:0 --admin.bind-addr localhost:0";

    // Long enough for a native build.
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(20);

    /// <summary>Runs commands in a folder and returns their output. Each must succeed.</summary>
    public static async Task<string> RunAsync(TempFolder folder, string commands) =>
        (await new Command(Tool.Bash, "-euo", "pipefail", "-c", commands) { WorkingDirectory = folder.Path, Timeout = Patience }.RunAsync()).Succeeded().Text;

    /// <summary>Starts the demo by <paramref name="command"/>, and checks that its request passes the tunnel.</summary>
    public static async Task AssertDemoAsync(TempFolder folder, string command)
    {
        await using var demo = BackgroundProcess.Start("env", ["--chdir", folder.Path, "bash", "-c", $"exec {command}"]);
        await Eventually.TrueAsync("the demo is up", Patience, () => demo.HasExited || demo.Log.Contains("Ctrl-C to stop.", StringComparison.Ordinal));
        Assert.True(demo.Log.Contains("GET /hello through the tunnel: 200", StringComparison.Ordinal), demo.Log);
    }
}
