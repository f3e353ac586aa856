using System.Net;
using System.Net.Sockets;
using Pico.Agent.Endpoints;
using Pico.Agent.Serving;

namespace Pico.Tests.Agent.Serving;

/// <summary>A client leaves just as the agent's connection to the service is established.</summary>
public sealed class CancelledConnectTests
{
    private const int Rounds = 400;

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    /// <summary>The cancellation races with the connect's completion, so each round cancels at another moment.</summary>
    [Fact(Timeout = 300_000)]
    public async Task Connect_ThatIsCancelled_IsNoOrderlyEndForTheService()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var spec = Assert.Single(EndpointSpecParser.Parse([$"db/tcp://{listener.LocalEndpoint}"], []));
        var connector = new ServiceConnector(spec.Service!, spec, PacedClock.Shared);
        var accepted = 0;

        for (var round = 0; round < Rounds; round++)
        {
            using var left = new CancellationTokenSource();
            var connecting = connector.ConnectAsync(TimeSpan.FromMinutes(1), left.Token);
            Thread.SpinWait(round % 200 * 10);
            await left.CancelAsync();
            await Task.WhenAny(connecting);
            if (connecting.IsCompletedSuccessfully)
                (await connecting).Abort();

            // A connect that was cancelled early enough does not reach the service.
            for (; listener.Pending(); accepted++)
            {
                using var service = await listener.AcceptSocketAsync(Stop);
                await Assert.ThrowsAsync<SocketException>(async () => await service.ReceiveAsync(new byte[1], Stop));
            }
        }

        Assert.NotEqual(0, accepted);
    }
}
