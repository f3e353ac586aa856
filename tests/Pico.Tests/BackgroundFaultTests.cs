using Microsoft.Extensions.Logging;
using Pico.Kubernetes.Watching;
using Pico.Server.Auth;
using Pico.Server.Auth.Customers;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Auth;

namespace Pico.Tests;

/// <summary>An exception in work that nobody awaits is logged, and costs no withdrawal.</summary>
public sealed class BackgroundFaultTests
{
    [Fact(Timeout = 60_000)]
    public async Task Loop_ThatFails_EndsTheOthers_AndItsExceptionIsThrown()
    {
        using var over = CancellationTokenSource.CreateLinkedTokenSource(TestContext.Current.CancellationToken);
        var endless = Task.Delay(Timeout.InfiniteTimeSpan, PacedClock.Shared, over.Token);

        await Assert.ThrowsAsync<InvalidOperationException>(() => Loops.WhenAllAsync(over, endless, Task.FromException(new InvalidOperationException())));
    }

    [Fact]
    public void Handler_ThatFailsAtAChangeOfRecords_KeepsItFromNoOther()
    {
        using var log = new RecordingLogger();
        var customers = new TestCustomers();
        using var store = new CustomerStore(new TokenAuthOptions { CustomerSource = customers }, PacedClock.Shared, log);
        store.Start();
        List<string> heard = [];
        store.Changed += () => throw new InvalidOperationException();
        store.Changed += () => heard.Add("changed");
        store.EndpointChanged += heard.Add;

        customers.Add("acme", "{name: db}");

        Assert.Equal(["changed", "acme-db"], heard);
        Assert.Single(log.Messages, line => line.Level == LogLevel.Error);
    }
}
