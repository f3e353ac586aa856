using System.Text;
using Pico.Core.Tasks;
using Pico.Server.Tunnels;
using Pico.Tests.Fixtures.Server;
using Pico.Tests.Fixtures.Tunnel;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;

namespace Pico.Tests.Core.Tasks;

/// <summary>A task that fails ends its owner, and nothing else.</summary>
public sealed class BackgroundTaskTests
{
    private readonly InsufficientMemoryException _failure = new();

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact(Timeout = 60_000)]
    public async Task Task_OfAStream_ResetsItForItsPeer_AndOtherStreamsGoOn()
    {
        await using var pair = await TunnelPair.CreateAsync();
        var (failing, waiting) = await pair.OpenAsync(Stop);
        var (sender, receiver) = await pair.OpenAsync(Stop);
        var reading = waiting.Input.ReadAsync(Stop).AsTask();

        failing.Own(FailAsync(), "serving a test");

        Assert.Equal(StreamError.Internal, (await Assert.ThrowsAsync<StreamException>(() => reading)).Error);
        Assert.StartsWith("Internal error while serving a test.", await TaskFailures.WhenLoggedAsync(_failure), StringComparison.Ordinal);
        await sender.WriteAsync("!"u8.ToArray(), Stop);
        Assert.Equal("!", Encoding.ASCII.GetString((await receiver.Input.ReadAsync(Stop)).Buffer));
    }

    [Fact(Timeout = 60_000)]
    public async Task Task_OfATunnel_ClosesItWithItsStreams()
    {
        await using var pair = await TunnelPair.CreateAsync();
        var (_, waiting) = await pair.OpenAsync(Stop);

        pair.Server.Own(FailAsync(), "serving a test");

        await Assert.ThrowsAsync<StreamException>(() => waiting.Input.ReadAsync(Stop).AsTask());
        Assert.Equal(TunnelError.Internal, (await pair.Client.Completion).Error);
    }

    [Theory(Timeout = 120_000)]
    [InlineData("server")]
    [InlineData("agent")]
    public async Task Tunnel_WhoseTaskFails_IsReplacedByItsAgent(string side)
    {
        await using var site = await Site.StartAsync();
        var agent = await site.AddAgentAsync("web", await site.AddServiceAsync());
        var tunnels = site.Cluster[0].Get<AgentTunnels>();
        var first = tunnels.All.Single();

        (side == "server" ? first.Connection : agent.Agent.Tunnels.Sessions.Single().Tunnel).Own(FailAsync(), "serving a test");

        await first.Connection.Completion;
        await Eventually.TrueAsync(() => tunnels.All.Any(tunnel => tunnel != first && !tunnel.Upstreams.IsEmpty));
        Assert.Equal("200", (await site.AskAsync("GET web")).Outcome);
    }

    [Fact(Timeout = 60_000)]
    public async Task Task_ThatEndsOrIsCancelled_LeavesItsOwnerAlone()
    {
        var (ended, done) = (new List<string>(), new TaskCompletionSource());

        BackgroundTask.Own(Task.CompletedTask, "ending", "completed", ended.Add);
        BackgroundTask.Own(Task.FromCanceled(new(canceled: true)), "waiting", "cancelled", ended.Add);
        BackgroundTask.Own(FailAsync(), "failing", done, static done => done.SetResult());

        await done.Task;
        Assert.Empty(ended);
    }

    [Fact(Timeout = 60_000)]
    public async Task Owner_ThatFailsToEnd_IsLoggedToo()
    {
        var second = new InsufficientMemoryException();

        BackgroundTask.Own(FailAsync(), "failing", second, static failure => throw failure);

        Assert.StartsWith("Internal error while failing.", await TaskFailures.WhenLoggedAsync(second), StringComparison.Ordinal);
    }

    private async Task FailAsync()
    {
        await Task.Yield();
        throw _failure;
    }
}
