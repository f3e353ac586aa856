using Pico.AgentCommands;
using Pico.Configuration.Commands;

namespace Pico.Cli.Verbs;

/// <summary>What <c>pico</c> can do.</summary>
internal static class PicoVerbs
{
    private const string Name = "pico";

    public static PicoProgram CreateProgram() => new(
        Name,
        "A reverse tunnel for services that accept no inbound connections: each connects out to a Pico server, where clients reach it by name.",
        CreateAll())
    {
        Sections =
        [
            new("Basic Commands", ["demo", "status", "agent", "forward", "server"]),
            new("Access Commands", ["invite", "token", "check-customers"]),
            new("Troubleshooting Commands", ["check", "bench", "log-level", "access-log"]),
            new("Other Commands", ["completion", "version"]),
            new("Commands That the Helm Chart Runs", ["controller", "cleanup", "drain", "probe"]),
        ],
    };

    /// <summary>Its verbs, in the order in which the reference lists them.</summary>
    public static List<Verb> CreateAll()
    {
        List<Verb> verbs = [];
        verbs.AddRange(
            ServerVerb.Create(), AgentVerb.Create(Name), DrainVerb.Create(Name), ProbeVerb.Create(Name), ControllerVerb.Create(), CleanupVerb.Create(),
            ForwardVerb.Create(Name), StatusVerb.Create(), LogLevelVerb.Create(), AccessLogVerb.Create(), CheckVerb.Create(), BenchVerb.Create(), TokenVerb.Create(), DemoVerb.Create(),
            InviteVerb.Create(), CheckCustomersVerb.Create(),
            CompletionVerb.Create(Name), VersionVerb.Create(Name), ReferenceVerb.Create(() => verbs), ReferenceDataVerb.Create(() => verbs), MetricsReferenceVerb.Create());
        return verbs;
    }
}
