using System.Threading.Channels;
using Microsoft.Extensions.Logging.Abstractions;
using Pico.Core.Endpoints;
using Pico.Kubernetes.Discovery;
using Pico.Tests.Fixtures.Kubernetes;

namespace Pico.Tests.Kubernetes.Customers;

/// <summary>A server reads from a record's status which IDs no workload can have.</summary>
public sealed class HeldIdAtServerTests
{
    private const string Record = "/apis/pico.dev/v1alpha1/namespaces/pico/picocustomers/acme";

    [Fact]
    public async Task Workload_WithAHeldId_IsNotItsOwner_AndItsSettingsDoNotCount()
    {
        using var api = new FakeApiServer();
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(TestContext.Current.CancellationToken);
        using var access = KubeAccess.Over(api.Connect(PacedClock.Shared), "pico");
        var workload = Manifests.Parse("spec: {endpointId: acme-db, selector: {matchLabels: {app: db}}, port: 1, access: {networks: [192.0.2.0/24]}}");
        api.Put("/apis/pico.dev/v1alpha1/namespaces/shop/picoendpoints/db", workload);
        api.Put(Record, Manifests.Parse("{spec: {endpoints: [{name: db}]}, status: {heldIds: [acme-db, orders]}}"));
        api.Put("/apis/pico.dev/v1alpha1/namespaces/shop/picoendpoints/orders", Manifests.ForPods("orders", "orders"));
        var claims = new EndpointClaims(access, [], NullLoggerFactory.Instance, PacedClock.Shared, "pico");
        var running = claims.RunAsync(stop.Token);
        await claims.Known;
        // As at a server's start, when the PicoEndpoints are read first.
        Assert.True(claims.Find("acme-db").Policy.Access.Restricts);
        var owners = Channel.CreateUnbounded<string>();
        claims.Changed += id => owners.Writer.TryWrite($"{id} {claims.Find(id).Namespace}");

        var reading = new CustomerResources(access, "pico", NullLoggerFactory.Instance, PacedClock.Shared) { Claims = claims }.RunAsync(_ => { }, stop.Token);

        Assert.Equal("acme-db ", await owners.Reader.ReadAsync(stop.Token));
        Assert.Equal((EndpointPolicy.None, "shop"), (claims.Find("acme-db").Policy, claims.Find("orders").Namespace));
        api.Remove(Record);
        Assert.Equal("acme-db shop", await owners.Reader.ReadAsync(stop.Token));
        await stop.CancelAsync();
        await Task.WhenAll(running, reading).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
    }
}
