using Pico.Agent.ClientPorts;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Tunnel;

namespace Pico.Tests.Agent.ClientPorts;

/// <summary>When a forwarder suspects that its endpoint lacks <c>tcp://</c>.</summary>
public sealed class SilentClientsTests
{
    [Theory]
    [InlineData("waits", 1)]
    [InlineData("leaves", 1)]
    [InlineData("asks", 0)]
    [InlineData("is greeted", 0)]
    public async Task SilentClient_GetsOneWarning_UnlessThePortHasCarriedBytes(string earlierClient, int warnings)
    {
        var (time, stop) = (new TestClock(), TestContext.Current.CancellationToken);
        using var log = new RecordingLogger();
        await using var pair = await TunnelPair.CreateAsync();
        var clients = new SilentClients("acme-db", time, log);
        var (earlier, service) = await pair.OpenAsync(stop);
        using (clients.Watch(earlier))
        {
            if (earlierClient is "asks" or "is greeted")
                await (earlierClient == "asks" ? earlier : service).WriteAsync(new byte[1], stop);
            if (earlierClient == "is greeted")
                earlier.Input.AdvanceTo((await earlier.Input.ReadAsync(stop)).Buffer.End);
            if (earlierClient != "leaves")
                time.Advance(SilentClients.Patience);
        }

        Assert.Equal(earlierClient == "waits", log.Messages.Length > 0);
        using (clients.Watch((await pair.OpenAsync(stop)).Server))
            time.Advance(SilentClients.Patience);

        Assert.Equal(warnings, log.Messages.Length);
    }
}
