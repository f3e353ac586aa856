using System.Globalization;
using System.Net;
using System.Text;
using Pico.Agent.Dialing;
using Pico.Core.Addresses;

namespace Pico.Agent.ClientPorts.Targets;

/// <summary>What a <c>ports-file</c> holds.</summary>
/// <param name="Counter">The counter from which addresses are generated; null if the file has no intact counter line.</param>
/// <param name="Addresses">The addresses by their targets.</param>
/// <param name="DamagedLines">The 1-based numbers of the invalid lines.</param>
internal sealed record StoredAddresses(AddressCounter? Counter, IReadOnlyDictionary<string, IPAddress> Addresses, IReadOnlyList<int> DamagedLines);

/// <summary>
/// The text of a <c>ports-file</c>. Pure.
/// <code>
///   counter SEED FIRST USED CHECKSUM      the first line
///   add ADDRESS TARGET CHECKSUM
///   delete ADDRESS TARGET CHECKSUM
/// </code>
/// Each line has its own checksum, so damage can lose an address, but never assigns it to another target.
/// The checksum covers the port too, because the same address on another port may be another target's.
/// </summary>
/// <param name="port">The port of <c>PORT=*</c>.</param>
internal sealed class AddressLines(int port)
{
    private const int ChecksumBytes = 6;

    /// <summary>The first line.</summary>
    public string WriteCounter(AddressCounter counter) =>
        Seal(string.Create(CultureInfo.InvariantCulture, $"counter {counter.Seed} {counter.First} {counter.Used}"));

    /// <summary>The line for a new target.</summary>
    public string WriteAdded(string target, IPAddress address) => Seal($"add {address} {target}");

    /// <summary>The line for a target that is gone.</summary>
    public string WriteDeleted(string target, IPAddress address) => Seal($"delete {address} {target}");

    /// <summary>Parses the intact lines of <paramref name="text"/>, and lists the damaged ones.</summary>
    public StoredAddresses Read(TextReader text)
    {
        AddressCounter? counter = null;
        var addresses = new Dictionary<string, IPAddress>(StringComparer.Ordinal);
        var owners = new Dictionary<IPAddress, string>();
        var (damaged, number) = (new List<int>(), 0);
        while (text.ReadLine() is { } line)
        {
            number++;
            if (!string.IsNullOrWhiteSpace(line) && !TryRead(Unseal(line.Trim())))
                damaged.Add(number);
        }

        return new(counter, addresses, damaged);

        bool TryRead(string[] words)
        {
            if (words is ["counter", var seed, var first, var used] && counter is null
                && ReadCount(first) is { } start && ReadCount(used) is { } spent)
            {
                counter = new(seed, start, spent);
                return true;
            }

            if (words is not [("add" or "delete") and var verb, var written, var target] || ForwardedPort.NormalizeTarget(target) != target
                || !IPAddress.TryParse(written, out var address) || !AddressPermutation.IsUsable(address))
                return false;

            // An address has two targets only if two files were mixed. A client could mean either target, so both lose the address.
            var owner = owners.TryAdd(address, target) ? target : owners[address];
            if (owner != target)
                owners[address] = "";
            if (owner == target && verb == "add")
                addresses[target] = address;
            else if (address.Equals(addresses.GetValueOrDefault(owner)))
                addresses.Remove(owner);
            return owner == target;
        }
    }

    private static int? ReadCount(string text) =>
        int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var count) && count <= AddressPermutation.Size ? count : null;

    private string Seal(string content) => $"{content} {ComputeChecksum(content)}\n";

    /// <summary>Returns the words before the checksum, or an empty array if the checksum is wrong.</summary>
    private string[] Unseal(string line)
    {
        var end = line.LastIndexOf(' ');
        return end > 0 && line[(end + 1)..] == ComputeChecksum(line[..end]) ? line[..end].Split(' ') : [];
    }

    private string ComputeChecksum(string content) =>
        Convert.ToHexStringLower(Sha1.Hash(Encoding.UTF8.GetBytes(string.Create(CultureInfo.InvariantCulture, $"{port} {content}"))), 0, ChecksumBytes);
}
