using Pico.AgentCommands;
using Pico.AgentCommands.Installing.Windows;

AgentVerb.OwnsProcess = true;
return OperatingSystem.IsWindows() && args is [ServiceHost.Verb, var name] ? ServiceHost.Run(name) : await AgentVerbs.CreateProgram().RunAsync(args);
