using Pico.AgentCommands.Installing;
using Pico.Configuration.Commands;
using Pico.Tests.Fixtures.Agent;

namespace Pico.Tests.AgentCommands.Installing;

/// <summary>These tests run under the JIT compiler, as a managed agent does. <c>ServiceTests</c> install the native one.</summary>
public sealed class InstallProgramTests
{
    [Fact]
    public async Task Install_ByAProgramThatNeedsTheJit_IsRefused_AndNamesTheArchive()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "Only systemd's unit forbids the JIT compiler.");
        using var folder = new TempFolder();
        using var output = new StringWriter();
        var agent = new AgentInAFolder(folder).With("");
        var program = new PicoProgram("pico-agent", "", [InstallVerb.Create("pico-agent", _ => agent)]);

        var exitCode = await program.RunAsync(["install", agent.Config], new Dictionary<string, string>(), output, output, PacedClock.Shared);

        Assert.Equal(1, exitCode);
        Assert.Matches(@"(?s)JIT.*pico-agent-VERSION-linux-(x64|arm64)\.tar\.gz", output.ToString());
    }
}
