using System.Net;
using System.Net.Sockets;
using Pico.Agent;
using Pico.Agent.Dialing;
using Pico.Agent.Endpoints;
using Pico.Agent.Health;
using Pico.Agent.Tunnels;
using Pico.Core.Customers;
using Pico.Tests.Fixtures.Agent;
using Pico.Tunnel.Protocol;

namespace Pico.Tests.Agent.Health;

/// <summary>What an agent does so that the status of its services is current.</summary>
public sealed class ServiceProberTests : IDisposable
{
    private readonly TestClock _time = new();
    private readonly RecordingLogger _logger = new();
    private readonly CancellationTokenSource _soon = new(TimeSpan.FromMinutes(1), PacedClock.Shared);

    // A port that is taken, and refuses connections until the test listens.
    private readonly Socket _service = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);

    public ServiceProberTests() => _service.Bind(new IPEndPoint(IPAddress.Loopback, 0));

    private EndpointSpec Spec =>
        new() { Id = "acme-db", Protocol = EndpointProtocol.Tcp, Target = new ServiceTarget("127.0.0.1", ((IPEndPoint)_service.LocalEndPoint!).Port) };

    public void Dispose()
    {
        _service.Dispose();
        _logger.Dispose();
        _soon.Dispose();
    }

    [Fact]
    public async Task Service_ThatStartsLate_IsRegisteredAsUnreachable_UntilItListens()
    {
        await using var node = new TestNode();
        await using var agent = new RunningAgent(Options(node), _logger);
        var (_, handler) = await node.NextTunnelAsync(_soon.Token);

        while (!(await handler.Registered.Reader.ReadAsync(_soon.Token)).IsUnreachable)
            continue; // the first registration does not wait for the try
        _service.Listen();

        Assert.False((await handler.Registered.Reader.ReadAsync(_soon.Token)).IsUnreachable);
        Assert.Single(_logger.Messages, m => m.Message.Contains("Cannot connect to the service", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Service_ThatWasReached_IsTriedAgainOnlyAtAnotherAddress()
    {
        using var table = new EndpointTable(_time);
        table.Update([Spec]);
        var running = Start(table, CustomerSecret.Create());
        Assert.Equal(ServiceProber.FirstPause, await _time.WhenTimerAsync(typeof(ServiceProber)));
        _service.Listen();
        _time.Advance(ServiceProber.FirstPause);
        await Eventually.TrueAsync(() => !IsUnreachable(table, "acme-db"));
        var spec = Spec;
        _service.Close();

        table.Update([spec with { Until = DateTimeOffset.MaxValue }, spec with { Id = "acme-new" }]);

        await Eventually.TrueAsync(() => IsUnreachable(table, "acme-new"));
        Assert.False(IsUnreachable(table, "acme-db"));
        table.Update([spec with { Target = spec.Service! with { Host = "127.0.0.2" } }]);
        await Eventually.TrueAsync(() => IsUnreachable(table, "acme-db"));
        await _soon.CancelAsync();
        await running;
    }

    [Fact]
    public async Task Agent_WithoutACustomersSecret_ProbesOnlyFromAClientsFailureUntilTheServiceListens()
    {
        using var table = new EndpointTable(_time);
        table.Update([Spec]);
        var outage = table.Endpoints["acme-db"].Outage;
        var running = Start(table, "a.b.c");
        Assert.Empty(_time.Timers);

        outage.RecordClientFailure(isListening: false);
        table.Update([Spec with { Until = DateTimeOffset.MaxValue }]); // the service is the same
        List<double> pauses = [];
        for (var i = 0; i < 7; i++)
            pauses.Add((await _time.ElapseAsync(typeof(ServiceProber))).TotalSeconds);
        await _time.WhenTimerAsync(typeof(ServiceProber));
        Assert.Equal([1, 1, 2, 4, 8, 15, 15], pauses);
        Assert.True(IsUnreachable(table, "acme-db"));

        _service.Listen();
        await _time.ElapseAsync(typeof(ServiceProber));
        await _logger.WaitForAsync("is now accepting connections", PacedClock.RealPatience);
        Assert.False(IsUnreachable(table, "acme-db"));
        Assert.Empty(_time.TimeLeftOf(typeof(ServiceProber)));
        Assert.False(_service.Poll(0, SelectMode.SelectRead));
        await _soon.CancelAsync();
        await running;
    }

    [Fact]
    public async Task Secret_ThatIsRefused_IsTriedAgainWithin15Seconds()
    {
        await using var node = new TestNode { Answer = TestNode.Unauthorized };
        _service.Listen();
        await using var agent = new RunningAgent(Options(node), _logger, _time);
        await _logger.WaitForAsync("rejected", TimeSpan.FromSeconds(20));
        Assert.InRange((await _time.WhenTimerAsync(typeof(TunnelSlot))).TotalSeconds, 8, 13);
        node.Answer = "101 Switching Protocols";

        _time.Advance(TimeSpan.FromSeconds(14));

        await node.NextTunnelAsync(_soon.Token);
    }

    private static bool IsUnreachable(EndpointTable table, string id) => table.Endpoints[id].Outage.Report.Failure is not null;

    private Task Start(EndpointTable table, string token) =>
        new ServiceProber(table, new CredentialSource(token, "", _time, _logger), _time, _logger).RunAsync(_soon.Token);

    private AgentOptions Options(TestNode node) => new() { Servers = [node.Url], Endpoints = [Spec], Connections = 1, Token = CustomerSecret.Create() };
}
