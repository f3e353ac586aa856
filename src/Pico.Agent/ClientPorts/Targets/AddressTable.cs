using System.Net;

namespace Pico.Agent.ClientPorts.Targets;

/// <summary>The counter from which addresses are made.</summary>
/// <param name="Seed">The permutation's seed. It is kept when the <c>ports-key</c> changes, since another permutation would repeat deleted addresses.</param>
/// <param name="First">Its random first value.</param>
/// <param name="Used">How many values from there on are spent. At <see cref="AddressPermutation.Size"/>, none is left.</param>
internal readonly record struct AddressCounter(string Seed, int First, int Used);

/// <summary>
/// Maps the targets of <c>PORT=*</c> to addresses.
/// An address is never reused, because a connection pool would send the old target's password to the new target. So the counter only rises.
/// Does no I/O, and is not thread-safe.
/// </summary>
internal sealed class AddressTable
{
    /// <summary>How many targets may have an address at once.</summary>
    public const int MaxTargets = 5_000;

    private readonly AddressPermutation _permutation;
    private readonly Dictionary<string, IPAddress> _addresses;
    private readonly HashSet<IPAddress> _taken;

    /// <summary>Creates a table that continues from <paramref name="counter"/>, with the <paramref name="known"/> targets.</summary>
    public AddressTable(AddressCounter counter, IReadOnlyDictionary<string, IPAddress> known)
    {
        _permutation = new(counter.Seed);
        _addresses = new(known, StringComparer.Ordinal);
        _taken = [.. known.Values];
        Counter = counter;
    }

    public AddressCounter Counter { get; private set; }

    /// <summary>The addresses by their targets.</summary>
    public IReadOnlyDictionary<string, IPAddress> Addresses => _addresses;

    /// <summary>Returns the next free address, or null if none is left. The result stays the same until <see cref="Add"/> or <see cref="Skip"/>.</summary>
    public IPAddress? FindNext()
    {
        for (; Counter.Used < AddressPermutation.Size; Skip())
        {
            // The address may already be assigned if the file has lost its counter, so check _taken too.
            var address = _permutation.Map(Counter.First + Counter.Used);
            if (AddressPermutation.IsUsable(address) && !_taken.Contains(address))
                return address;
        }

        return null;
    }

    /// <summary>Spends the next <paramref name="count"/> values of the counter.</summary>
    public void Skip(int count = 1) => Counter = Counter with { Used = Math.Min(Counter.Used + count, AddressPermutation.Size) };

    /// <summary>Gives <paramref name="target"/> the <paramref name="address"/> that <see cref="FindNext"/> has found.</summary>
    public void Add(string target, IPAddress address)
    {
        _addresses.Add(target, address);
        _taken.Add(address);
        Skip();
    }

    /// <summary>Removes <paramref name="target"/>, and returns its address, or null if it had none.</summary>
    public IPAddress? Remove(string target)
    {
        if (_addresses.Remove(target, out var address))
            _taken.Remove(address);
        return address;
    }
}
