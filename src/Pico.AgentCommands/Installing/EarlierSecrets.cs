using System.Text;
using Pico.Configuration.Loading;
using Pico.Core.Customers;

namespace Pico.AgentCommands.Installing;

/// <summary>
/// The hashes of the tokens that <c>install</c> has replaced, to detect an outdated file from the vendor.
/// That file's old secret would pass the check while the server accepts both secrets, and lock the agent out when it expires.
/// </summary>
internal sealed class EarlierSecrets
{
    private const int MaxCount = 100;

    private readonly string[] _listed;
    private readonly string[] _known;
    private readonly string? _inForce;

    /// <summary>Reads the files of an agent, each of which may be missing.</summary>
    /// <param name="list">The file with the last result of <see cref="After"/>.</param>
    /// <param name="previous">The configuration that was replaced last. It counts too, since earlier releases kept no list.</param>
    /// <param name="config">The installed configuration, which may have been edited since.</param>
    /// <param name="inForce">The configuration as the agent has read it.</param>
    public EarlierSecrets(string list, string previous, string config, string inForce)
    {
        _listed = File.Exists(list) ? Array.FindAll(File.ReadAllLines(list), line => CustomerSecret.IsHash(line)) : [];
        _inForce = HashIn(File.Exists(inForce) ? inForce : config);
        _known = [.. _listed.Concat([HashIn(previous), _inForce]).OfType<string>().Distinct()];
    }

    /// <summary>True if <paramref name="token"/> is a former token of the agent.</summary>
    public bool Has(string token) => CustomerSecret.Hash(token) is var hash && hash != _inForce && _known.Contains(hash);

    /// <summary>Returns the list file's content after installing <paramref name="token"/>, or null if it is unchanged.</summary>
    public byte[]? After(string token)
    {
        string[] next = [.. _known.Except([CustomerSecret.Hash(token)]).TakeLast(MaxCount)];
        return next.SequenceEqual(_listed) ? null : Encoding.ASCII.GetBytes(string.Concat(next.Select(hash => hash + "\n")));
    }

    private static string? HashIn(string config) =>
        File.Exists(config) && OptionsFile.Read(AgentSettings.Definitions, config, out _).Agent.Token is [_, ..] token ? CustomerSecret.Hash(token) : null;
}
