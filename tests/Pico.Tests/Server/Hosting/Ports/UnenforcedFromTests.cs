using Pico.Configuration.Loading;
using Pico.Core.Customers;
using Pico.Server.Auth.Keys;
using Pico.Server.Hosting;
using Pico.Tests.Fixtures.Auth;
using Pico.Tests.Fixtures.Server;
using static Pico.Tests.Fixtures.Server.PortClients;

namespace Pico.Tests.Server.Hosting.Ports;

/// <summary>An entry's <c>from</c> needs a network policy, so a port without one must not serve those whom it leaves out.</summary>
public sealed class UnenforcedFromTests : IDisposable
{
    private const string WithFrom = "{name: db, protocol: TCP, port: 5432, from: [{ipBlock: {cidr: 10.1.0.0/16}}]}";
    private const string WithNetworks = "{name: db, protocol: TCP, port: 5432, access: {networks: [127.0.0.0/8]}}";

    private readonly TempFolder _folder = new();
    private readonly string _secret = CustomerSecret.Create();

    public void Dispose() => _folder.Dispose();

    [Fact(Timeout = 120_000)]
    public async Task Port_OfAnEntryInAFile_IsClosedWhileThatHasFrom_AndTheStatusSaysWhy()
    {
        var clock = new TestClock(PacedClock.Shared.GetUtcNow());
        await using var server = await TestServer.StartAsync(Configure, time: clock);
        Assert.Contains("Replace that with access.networks", (await server.PortAsync("acme-db", "failed")).Error, StringComparison.Ordinal);

        await ChangeAsync(WithNetworks, "refusing");
        await ChangeAsync(WithFrom, "failed");
        await ChangeAsync(WithNetworks, "refusing");

        await using var agent = await server.ServeTcpAsync("acme-db", _secret);
        await using var client = await ConnectAsync((await server.PortAsync("acme-db")).Port);
        await client.ExpectAsync("acme-db");

        void Configure(ServerOptions options)
        {
            options.Upstream.Auth.CustomersFile = Write(WithFrom);
            options.Upstream.Auth.ReadDocuments = YamlDocuments.Read;
            options.Proxy.Ports = [Port("acme-db")];
        }

        async Task ChangeAsync(string entry, string state)
        {
            Write(entry);
            clock.Advance(TokenKeys.RefreshInterval);
            await server.PortAsync("acme-db", state);
        }
    }

    [Fact(Timeout = 120_000)]
    public async Task Port_OfAnEntryInKubernetes_StaysOpen()
    {
        var customers = new TestCustomers();
        var secret = customers.Add("acme", WithFrom);
        await using var server = await TestServer.StartAsync(o => (o.Upstream.Auth.CustomerSource, o.Proxy.Ports) = (customers, [Port("acme-db")]));
        await using var agent = await server.ServeTcpAsync("acme-db", secret);

        await using var client = await ConnectAsync((await server.PortAsync("acme-db")).Port);

        await client.ExpectAsync("acme-db");
    }

    private string Write(string entry)
    {
        var draft = _folder.Write("draft.yaml", $$"""
            apiVersion: pico.dev/v1alpha1
            kind: PicoCustomer
            metadata: {name: acme}
            spec:
              credentials: [{sha256: '{{CustomerSecret.Hash(_secret)}}'}]
              endpoints: [{{entry}}]
            """);
        File.SetLastWriteTimeUtc(draft, DateTime.UnixEpoch);
        File.Move(draft, _folder.File("customers.yaml"), overwrite: true);
        return _folder.File("customers.yaml");
    }
}
