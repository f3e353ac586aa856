using System.Buffers.Binary;
using System.Net;
using System.Text;
using Pico.Agent.Dialing;

namespace Pico.Agent.ClientPorts.Targets;

/// <summary>
/// Turns a counter into an address in 127.0.0.0/8 that nobody can guess without the key. No two values of 24 bits give the same address,
/// because a Feistel network is a permutation whatever its round function is. Pure.
/// </summary>
/// <param name="seed">The result of <see cref="DeriveSeed"/>.</param>
internal sealed class AddressPermutation(string seed)
{
    /// <summary>How many values the counter has.</summary>
    public const int Size = 1 << (2 * HalfBits);

    private const int HalfBits = 12;
    private const int HalfMask = (1 << HalfBits) - 1;
    private const int Rounds = 10;

    private readonly byte[] _seed = Encoding.UTF8.GetBytes(seed);

    /// <summary>Hashes the <c>ports-key</c> into the permutation's seed, which can be stored without revealing the key.</summary>
    public static string DeriveSeed(string key) => Convert.ToHexStringLower(Sha1.Hash(Encoding.UTF8.GetBytes(key)));

    /// <summary>
    /// True for an address that a target may have. Other programs use 127.0.0.0/16. The broadcast lies in 127.255.0.0/16, as do the services of Amazon ECS.
    /// </summary>
    public static bool IsUsable(IPAddress address) => address.GetAddressBytes() is [127, > 0 and < 255, _, _];

    /// <summary>The address for <paramref name="counter"/>, which counts modulo <see cref="Size"/>. It may not be <see cref="IsUsable">usable</see>.</summary>
    public IPAddress Map(int counter)
    {
        var (left, right) = ((counter >> HalfBits) & HalfMask, counter & HalfMask);
        Span<byte> input = [0, 0, 0, 0, .. _seed];
        for (var round = 0; round < Rounds; round++)
        {
            BinaryPrimitives.WriteInt32BigEndian(input, (round << HalfBits) | right);
            (left, right) = (right, left ^ (BinaryPrimitives.ReadInt32BigEndian(Sha1.Hash(input)) & HalfMask));
        }

        var host = (left << HalfBits) | right;
        return new IPAddress([127, (byte)(host >> 16), (byte)(host >> 8), (byte)host]);
    }
}
