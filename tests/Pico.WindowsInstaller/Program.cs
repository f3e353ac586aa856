using System.Runtime.Versioning;
using Pico.AgentCommands.Installing;
using Pico.AgentCommands.Installing.Windows;
using Pico.Configuration.Commands;

[assembly: SupportedOSPlatform("windows")]

// The agent's verb install, for tests under Wine. Wine keeps no rights, so the released program refuses to install there.
// This one has a stand-in for the rights, and installs the released program, which the first argument names.
// Usage: Pico.WindowsInstaller PROGRAM install FILE [OPTIONS]
var install = InstallVerb.Create("pico-agent", agent => new WindowsSetup((WindowsAgent)agent, new NoRights(), args[0], TimeProvider.System));
return await new PicoProgram("pico-agent", "Installs an agent without protecting its files.", [install]).RunAsync(args[1..]);

internal sealed class NoRights : IFolderRights
{
    public void Protect(string folder, string logs) => Directory.CreateDirectory(logs);
}
