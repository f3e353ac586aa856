using System.Buffers.Binary;
using System.Text;
using Pico.Core.Endpoints;
using Pico.Server.Upstreams;
using Pico.Tunnel.Protocol;

namespace Pico.Server.Cluster.Routes;

/// <summary>
/// What a node has of one endpoint: in the gossip the value under the endpoint's ID. Numbers are big-endian. It may end after the traits,
/// the policy or the sole agent, and more may follow.
/// <code>
///   protocol (1) │ count (2) │ withdrawals (2) │ traits, 0x40 for "private", 0x80 for "by agent" (1) │ length (2) │ policy │ sole agent (8)
///   │ the high byte of the traits, 0x10 for "has clients" (1) │ recoveries (1)
/// </code>
/// </summary>
/// <param name="Protocol">What they speak.</param>
/// <param name="Count">How many upstreams there are, at least 1.</param>
/// <param name="Withdrawals">Another number each time that an upstream was withdrawn: idle streams there may lead to one that is gone.</param>
/// <param name="Traits">What is true of all of them.</param>
internal readonly record struct RouteValue(EndpointProtocol Protocol, int Count, ushort Withdrawals = 0, UpstreamTraits Traits = UpstreamTraits.None)
{
    /// <summary>Stands between the endpoint and the agent in the key of one agent's route. No endpoint ID has it.</summary>
    public const char AgentSeparator = '/';

    private const int WithdrawalsAt = 3;
    private const int TraitsAt = 5;
    private const int LengthAt = 6;
    private const int PolicyAt = 8;

    private const byte PrivateBit = 0x40;
    private const byte ByAgentBit = 0x80;

    // Not PrivateBit, for which every server refuses the agents of pods.
    private const byte HasClientsBit = 0x10;

    /// <summary>What they ask for together.</summary>
    public EndpointPolicy Policy { get; init; } = EndpointPolicy.None;

    /// <summary>It matters which agent a stream reaches, so each agent has its own route. This value only lets other servers count the endpoint.</summary>
    public bool IsByAgent { get; init; }

    /// <summary>The key of the agent that all of them lead to; 0 if there are several, or the node does not say.</summary>
    public ulong SoleAgent { get; init; }

    /// <summary>Another number each time that an agent has reported a recovery of its service. Ejections end then, and idle streams stay.</summary>
    public byte Recoveries { get; init; }

    /// <summary>As a value of the gossip.</summary>
    public byte[] Encode()
    {
        var policy = Policy == EndpointPolicy.None ? "" : Policy.Encode();
        // Policies that fit alone may not fit together. A part of the rule would let in whom the whole keeps out.
        if (policy.Length > EndpointPolicy.MaxLength)
            policy = new EndpointPolicy { Access = AccessRule.Nobody }.Encode();
        var moreTraits = (byte)(((int)Traits >> 8) | (Policy.HasClients ? HasClientsBit : 0));
        var lastBytes = Recoveries != 0 ? 2 : moreTraits != 0 ? 1 : 0;
        var afterPolicy = lastBytes > 0 || SoleAgent != 0 ? sizeof(ulong) + lastBytes : 0;
        var value = new byte[policy.Length + afterPolicy == 0 ? LengthAt : PolicyAt + policy.Length + afterPolicy];
        value[0] = (byte)Protocol;
        BinaryPrimitives.WriteUInt16BigEndian(value.AsSpan(1), (ushort)Math.Clamp(Count, 1, ushort.MaxValue));
        BinaryPrimitives.WriteUInt16BigEndian(value.AsSpan(WithdrawalsAt), Withdrawals);
        value[TraitsAt] = (byte)((byte)Traits | (Policy.IsPrivate ? PrivateBit : 0) | (IsByAgent ? ByAgentBit : 0));
        if (SoleAgent != 0)
            BinaryPrimitives.WriteUInt64BigEndian(value.AsSpan(PolicyAt + policy.Length), SoleAgent);
        if (lastBytes > 0)
            value[^lastBytes] = moreTraits;
        if (Recoveries != 0)
            value[^1] = Recoveries;
        if (policy.Length == 0)
            return value;
        BinaryPrimitives.WriteUInt16BigEndian(value.AsSpan(LengthAt), (ushort)policy.Length);
        Encoding.ASCII.GetBytes(policy, value.AsSpan(PolicyAt));
        return value;
    }

    /// <summary>False if the value is none that this version understands, such as one of a protocol that it doesn't know.</summary>
    public static bool TryDecode(ReadOnlySpan<byte> value, out RouteValue route)
    {
        route = default;
        if (value.Length < LengthAt)
            return false;
        var withdrawals = BinaryPrimitives.ReadUInt16BigEndian(value[WithdrawalsAt..]);
        var bits = value[TraitsAt];
        var policy = value.Length < PolicyAt ? EndpointPolicy.None : ReadPolicy(value);
        var rest = AfterPolicy(value);
        var moreTraits = rest.Length > sizeof(ulong) ? rest[sizeof(ulong)] : 0;
        if ((moreTraits & HasClientsBit) != 0)
            policy = policy with { HasClients = true };
        var traits = (UpstreamTraits)(((moreTraits & ~HasClientsBit) << 8) | (bits & ~(PrivateBit | ByAgentBit)));
        route = new RouteValue((EndpointProtocol)value[0], BinaryPrimitives.ReadUInt16BigEndian(value[1..]), withdrawals, traits)
        {
            Recoveries = rest.Length > sizeof(ulong) + 1 ? rest[sizeof(ulong) + 1] : default,
            IsByAgent = (bits & ByAgentBit) != 0,
            SoleAgent = rest.Length < sizeof(ulong) ? 0 : BinaryPrimitives.ReadUInt64BigEndian(rest),
            Policy = (bits & PrivateBit) == 0 ? policy : policy with { IsPrivate = true },
        };
        return route.Count > 0 && Enum.IsDefined(route.Protocol);
    }

    private static ReadOnlySpan<byte> AfterPolicy(ReadOnlySpan<byte> value)
    {
        var start = value.Length < PolicyAt ? value.Length : PolicyAt + BinaryPrimitives.ReadUInt16BigEndian(value[LengthAt..]);
        return value[Math.Min(start, value.Length)..];
    }

    // This node cannot enforce a policy that it cannot parse, so it denies all clients.
    private static EndpointPolicy ReadPolicy(ReadOnlySpan<byte> value)
    {
        int length = BinaryPrimitives.ReadUInt16BigEndian(value[LengthAt..]);
        return PolicyAt + length <= value.Length && EndpointPolicy.TryParse(Encoding.ASCII.GetString(value.Slice(PolicyAt, length)), out var policy, out _)
            ? policy
            : new EndpointPolicy { Access = AccessRule.Nobody };
    }
}
