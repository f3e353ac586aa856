using Pico.AgentCommands;
using Pico.Cli.Verbs;

AgentVerb.OwnsProcess = true;
return await PicoVerbs.CreateProgram().RunAsync(args);
