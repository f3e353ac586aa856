using Pico.AgentCommands;
using Pico.Configuration.Loading;
using Pico.Core;
using Pico.Kubernetes.AgentPods;
using Pico.Kubernetes.Settings;

namespace Pico.Cli.Settings;

/// <summary>Validates the controller's <c>agent.config</c> at startup, because an invalid option would crash every new agent.</summary>
internal static class AgentConfigRules
{
    private static readonly string[] Names = [.. AgentSettings.Definitions.Definitions.Select(option => option.Name)];

    /// <summary>Returns one message for each problem. None contains a secret.</summary>
    public static IEnumerable<string> Check(AgentTemplate template)
    {
        var problems = template.Config.Select(option => (Name: option.Key, Problem: FindProblem(option.Key, option.Value)))
            .Where(found => found.Problem is not null).Select(found => $"{found.Name}: {found.Problem}").ToList();
        if (problems.Count > 0 || template.Config.Count == 0)
            return problems;
        var options = new Dictionary<string, string>(template.Config) { ["server"] = template.Server, ["endpoints"] = "any/80" };
        return AgentSettings.Definitions.FindConflicts(options).Select(found => $"{found.Name}: {found.Problem}");
    }

    private static string? FindProblem(string name, string value) => name switch
    {
        "server" => "cannot be set here; use injector.agent.server (--agent.server)",
        "endpoints" => "cannot be set here; use the pico.dev/endpoints annotation or a PicoEndpoint",
        "server-tls.ca-file" => $"cannot be set here; put the certificates themselves in {AgentSettings.ServerCa}, for example with helm --set-file",
        _ when !Names.Contains(name) => $"unknown agent option; {Suggest(name)}",
        _ when AgentOptionRules.IsReserved(name) => "cannot be set here, because the controller manages the agents' files, token and port",
        "http-proxy" when Secrets.IsPlaceholder(value) => Secrets.PlaceholderProblem,
        _ => AgentSettings.Definitions.Check(name, value),
    };

    private static string Suggest(string name) => Spelling.Nearest(name, Names.Where(known => !AgentOptionRules.IsReserved(known))) is { } nearest
        ? $"did you mean {nearest}?"
        : "see pico agent --help";
}
