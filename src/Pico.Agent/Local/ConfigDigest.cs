using Pico.Agent.Dialing;

namespace Pico.Agent.Local;

/// <summary>Tells whether a configuration file is still the one that a running agent has read. Nothing secret depends on it.</summary>
internal static class ConfigDigest
{
    public static string Of(ReadOnlySpan<byte> content) => Convert.ToHexStringLower(Sha1.Hash(content));
}

/// <summary>The configuration file that an agent has read at its start.</summary>
/// <param name="File">Its whole path.</param>
/// <param name="Digest">Its <see cref="ConfigDigest"/>.</param>
internal sealed record LoadedConfig(string File, string Digest);
