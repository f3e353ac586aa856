using Microsoft.Extensions.Logging.Abstractions;
using Pico.Server.Admin.Fleet;
using Pico.Server.Auth.Customers;
using Pico.Server.Upstreams.Restarts;
using Pico.Tests.Fixtures.Auth;
using Pico.Tests.Fixtures.Server;

namespace Pico.Tests.Server.Admin.Fleet;

public sealed class HistoryExpiryTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void History_OfDeletedCustomers_StaysLevel_AndThatOfAPresentOneIsKept(bool isByEndpoint)
    {
        var (clock, records) = (new TestClock(), new TestCustomers());
        records.Add("acme", "{name: db, protocol: TCP}");
        using var customers = new CustomerStore(new() { CustomerSource = records }, clock, NullLogger.Instance);
        customers.Start();
        var expiry = isByEndpoint ? HistoryExpiry.OfEndpoints(TestParts.Routes(customers: customers), clock) : HistoryExpiry.OfCustomers(customers, clock);
        var history = new RecentMap<string>(capacity: 1000, expiry);
        var present = isByEndpoint ? customers.List.Find("acme")!.Endpoints[0].Id : "acme";
        history.Set(present, "left");

        for (var i = 0; i < 2000; i++)
        {
            history.Set($"deleted-{i}", "left");
            clock.Advance(HistoryExpiry.Shortest / 100);
        }

        Assert.InRange(history.Values.Count(), 100, 120);
        Assert.Equal("left", history.Find(present));
    }
}
