using Microsoft.Extensions.Logging.Abstractions;
using Pico.Server.Limits;
using Pico.Server.Limits.Memory;
using Pico.Server.Proxy;
using Pico.Server.Proxy.Sites;
using Pico.Server.Upstreams;

namespace Pico.Tests.Fixtures.Server;

/// <summary>Limits for tests of other rooms.</summary>
internal static class TestLimits
{
    public static RequestLimits Create(ProxyLimits options, LoadTable<ClientKey> clients, TimeProvider time) => new(options, clients, Metrics(time), time);

    public static SiteLimits Sites(RouteTable routes, ProxyOptions options, TimeProvider time)
    {
        var (clients, metrics) = (new OpenClients(options), Metrics(time));
        var ledger = new MemoryLedger(MemoryPlan.OfProcess);
        return new(new(clients, routes, metrics, time), new(ledger, new(ledger, static () => [], time), routes, metrics, time));
    }

    public static LimitMetrics Metrics(TimeProvider time) => new(TestMetrics.Meters(), time, NullLogger<LimitMetrics>.Instance);

    /// <summary>Takes all the memory that is left, as a crowd of other clients would.</summary>
    public static MemoryCharge FillMemory(TestServer server, MemoryPriority priority)
    {
        var ledger = server.Get<MemoryLedger>();
        MemoryCharge charge;
        while (!ledger.TryTake(new(Heap: 0, Native: ledger.LimitOf(priority) - ledger.HeldByClients), priority, out charge))
            TestContext.Current.CancellationToken.ThrowIfCancellationRequested();
        return charge;
    }
}
