using System.Threading.Channels;
using Microsoft.Extensions.Logging.Abstractions;
using Pico.Tunnel;
using Pico.Tunnel.Connections;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Resuming;

namespace Pico.Tests.Fixtures.Tunnel;

/// <summary>An agent's and a node's end of a tunnel that can be resumed, in memory and on a clock that stands still.</summary>
internal sealed class ResumablePair : IAsyncDisposable
{
    public static readonly TimeSpan Timeout = TimeSpan.FromMinutes(2);

    private static readonly TunnelHello Agent = new() { Id = "agent-1", CanResume = true };

    private readonly List<Wire> _wires = [];

    private ResumablePair(ResumeTable table, TunnelOptions options) => (Table, Options) = (table, options);

    public TestClock Clock { get; } = new();

    public ResumeTable Table { get; }

    public TunnelOptions Options { get; }

    public Owner ClientOwner { get; } = new();

    public Owner ServerOwner { get; } = new();

    public TunnelConnection Client { get; private set; } = null!;

    public TunnelConnection Server { get; private set; } = null!;

    public static async Task<ResumablePair> CreateAsync(
        Wire wire, ResumeTable? table = null, long budget = 16 * 1024 * 1024, bool keepsBuffer = false, TimeSpan? silentAfter = null,
        Pico.Tunnel.Streams.ReceiveBudget? pool = null)
    {
        var options = TunnelOptions.Default with { ReplayBudget = new ReplayBudget(budget), KeepsReceiveBuffer = keepsBuffer, SilentAfter = silentAfter };
        var pair = new ResumablePair(table ?? new ResumeTable(Timeout, maxWaiting: 10), options);
        pair._wires.Add(wire);
        var ofServer = options with { ResumeTable = pair.Table, WindowPool = pool };
        var accepting = TunnelConnection.AcceptAsync(
            wire.Server, new TunnelHello { Id = "node-1" }, _ => null, pair.ServerOwner, ofServer, pair.Clock,
            NullLogger.Instance, CancellationToken.None);
        pair.Client = await TunnelConnection.ConnectAsync(
            wire.Client, Agent, pair.ClientOwner, options, pair.Clock, NullLogger.Instance, CancellationToken.None);
        pair.Server = await accepting;
        pair.Client.Start();
        pair.Server.Start();
        return pair;
    }

    /// <summary>Both sides of a resume. <paramref name="falsify"/> changes what the node reads in the agent's HELLO.</summary>
    public Task ResumeAsync(Wire wire, CancellationToken cancellationToken, Func<Resumption, Resumption>? falsify = null, bool isRelayed = false)
    {
        _wires.Add(wire);
        return Task.WhenAll(Client.ResumeAsync(wire.Client, Agent, cancellationToken), AcceptAsync());

        async Task AcceptAsync()
        {
            var handshake = new Handshake(wire.Server, Options, Clock);
            var asked = (await handshake.ReceiveAsync(cancellationToken)).Resumption!;
            await Table.ResumeAsync(handshake, falsify?.Invoke(asked) ?? asked, isRelayed, cancellationToken);
        }
    }

    /// <summary>A stream opened by the node, from both sides.</summary>
    public async Task<(TunnelStream Server, TunnelStream Client)> OpenAsync(CancellationToken cancellationToken)
    {
        var opening = Server.OpenAsync(TunnelPair.Tcp, cancellationToken);
        var client = await ClientOwner.Opened.Reader.ReadAsync(cancellationToken);
        return (await opening, client);
    }

    public async ValueTask DisposeAsync()
    {
        _wires.ForEach(static wire => wire.Cut()); // no time-out would end a write that nobody reads
        await Task.WhenAll(Client.DisposeAsync().AsTask(), Server.DisposeAsync().AsTask());
    }

    /// <summary>Accepts streams, and records what happens to the connection.</summary>
    internal sealed class Owner : ITunnelHandler
    {
        public Channel<TunnelStream> Opened { get; } = Channel.CreateUnbounded<TunnelStream>();

        /// <summary>For each lost connection, how long the tunnel waits.</summary>
        public Channel<TimeSpan> Lost { get; } = Channel.CreateUnbounded<TimeSpan>();

        public TaskCompletionSource Silent { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public void OnOpen(TunnelStream stream, StreamOpen open)
        {
            stream.Accept();
            Opened.Writer.TryWrite(stream);
        }

        public void OnRegister(TunnelConnection tunnel, Registration registration) => tunnel.AnswerRegistration(registration.Id, null);

        public void OnDeregister(TunnelConnection tunnel, uint registrationId)
        {
            // No test asks.
        }

        public void OnGoAway(TunnelConnection tunnel, TunnelError reason, string message)
        {
            // The tunnel's end tells the reason.
        }

        public void OnSilenceChanged(TunnelConnection tunnel, bool isSilent) => Silent.TrySetResult();

        public void OnConnectionLost(TunnelConnection tunnel, string reason, TimeSpan patience) => Lost.Writer.TryWrite(patience);
    }
}
