using Pico.Server.Errors;
using Pico.Server.Upstreams;
using Pico.Server.Upstreams.Opening;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;

namespace Pico.Tests.Fixtures.Server;

/// <summary>An upstream whose opens do what the test says, for the choice among upstreams.</summary>
internal sealed class TestUpstream(string endpointId, TimeProvider? time = null, EndpointProtocol protocol = EndpointProtocol.Http)
    : Upstream(endpointId, protocol, time ?? PacedClock.Shared)
{
    public bool Open { get; set; } = true;

    /// <summary>What requests are refused with; None: they are not.</summary>
    public ProxyError Refusal { get; set; }

    public Func<CancellationToken, ValueTask<TunnelStream>> OnOpen { get; set; } =
        _ => throw new StreamException(StreamError.ServiceUnreachable, "connection refused");

    /// <summary>Called before each request is counted in.</summary>
    public Action? OnBegin { get; set; }

    public int Opens { get; private set; }

    public Proximity Distance { get; set; }

    public int Listeners { get; set; } = 1;

    public ulong Agent { get; set; }

    /// <summary>The node that it is at; empty for this one.</summary>
    public string Node { get; set; } = "";

    public bool Silent { get; set; }

    public override string NodeId => Node;

    public override bool IsSilent => Silent;

    public override ulong AgentKey => Agent;

    public override bool IsOpen => Open;

    public override Proximity Proximity => Distance;

    public override int Weight => Listeners;

    public override string Description => "test";

    public override ProxyError BeginRequest()
    {
        OnBegin?.Invoke();
        return Refusal == ProxyError.None ? base.BeginRequest() : Refusal;
    }

    public override ValueTask<TunnelStream> OpenAsync(StreamClient? client, System.Diagnostics.ActivityContext trace, CancellationToken cancellationToken)
    {
        Opens++;
        return OnOpen(cancellationToken);
    }
}
