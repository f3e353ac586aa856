using System.Runtime.CompilerServices;
using Microsoft.Extensions.Logging.Abstractions;
using Pico.Agent;
using Pico.Agent.Endpoints;
using Pico.Core.Files;

namespace Pico.AgentCommands.Endpoints;

/// <summary>
/// The endpoints of a configuration together with those of its endpoints file, for <c>install</c> and <c>check</c>. That file is read only once
/// for a configuration: another account may own it, and must not add a key or an address after they were shown and confirmed.
/// </summary>
internal static class AllEndpoints
{
    private static readonly ConditionalWeakTable<AgentSettings, Lazy<IReadOnlyList<EndpointSpec>>> AsFirstRead = [];

    /// <summary>Returns all configured endpoints. Throws <see cref="AgentConfigurationException"/> if the endpoints file is wrong.</summary>
    public static IReadOnlyList<EndpointSpec> Read(AgentSettings settings) => AsFirstRead.GetValue(settings, static same => new(() => ReadNow(same))).Value;

    /// <summary>Like <c>Read</c>, but skips an endpoints file that is invalid or on a network path. The check reports that error later.</summary>
    public static IReadOnlyList<EndpointSpec> Of(AgentSettings settings)
    {
        try
        {
            return UncPath.Is(settings.EndpointsFile) || UncPath.Is(settings.PodLabelsFile) ? settings.Agent.Endpoints : Read(settings);
        }
        catch (AgentConfigurationException)
        {
            return settings.Agent.Endpoints;
        }
    }

    private static IReadOnlyList<EndpointSpec> ReadNow(AgentSettings settings)
    {
        var own = settings.Agent.Endpoints;
        if (settings.EndpointsFile.Length == 0)
            return own;
        var file = EndpointsFile.Open(settings.EndpointsFile, settings.PodLabelsFile, own, TimeProvider.System, NullLoggerFactory.Instance);
        return [.. own.Concat(file.Endpoints).DistinctBy(spec => spec.Id)];
    }
}
