using System.Net;

namespace Pico.Agent.Net;

/// <summary>The order in which a host's addresses are dialled (RFC 8305, section 4).</summary>
internal static class AddressOrder
{
    /// <summary>
    /// Returns the addresses in dial order. Begins at <paramref name="first"/> if that is among <paramref name="addresses"/>, and goes round from there.
    /// IPv4 and IPv6 alternate, so a family that is broken costs one delay.
    /// </summary>
    public static IPAddress[] Of(IPAddress[] addresses, IPAddress? first)
    {
        if (addresses.Length < 2)
            return addresses;
        var start = Math.Max(0, Array.IndexOf(addresses, first));
        Queue<IPAddress> due = [], other = [];
        for (var i = 0; i < addresses.Length; i++)
        {
            var address = addresses[(start + i) % addresses.Length];
            (address.AddressFamily == addresses[start].AddressFamily ? due : other).Enqueue(address);
        }

        var ordered = new IPAddress[addresses.Length];
        for (var i = 0; i < ordered.Length; i++, (due, other) = (other, due))
            ordered[i] = (due.Count > 0 ? due : other).Dequeue();
        return ordered;
    }
}
