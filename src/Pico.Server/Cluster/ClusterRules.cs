using Pico.Gossip;
using Pico.Options.Definitions;

namespace Pico.Server.Cluster;

/// <summary>The checks of <see cref="ClusterOptions"/> that <see cref="ClusterDefinitions"/> cannot express.</summary>
internal static class ClusterRules
{
    /// <summary>Adds what is wrong with <paramref name="options"/> to <paramref name="errors"/>.</summary>
    public static void Check(ClusterOptions options, ICollection<OptionError> errors)
    {
        if (options.Key.Length > 0 && !GossipKey.TryParse(options.Key, out _))
            errors.Add(new("cluster.key", "(not shown)", GossipKeys.Rule));
    }
}
