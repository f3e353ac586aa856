using Pico.Core.Customers;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.ProxyEndpoints;

/// <summary>A nameserver is silent, so each look-up takes glibc's 5 s or more.</summary>
public sealed class SilentNameserverTests
{
    [Slow(OnlyWaits = true)]
    [Fact(Timeout = 240_000)]
    public async Task FirstConnectionsAndHealthChecks_WaitForTheSecondNameserver()
    {
        var dnsmasq = new Tool("dnsmasq", "dnsmasq-base").Require();
        await using var site = await Site.CreateAsync();
        string[] resolver = [dnsmasq, "-d", "-C", "/dev/null", "--no-resolv", "--local=/test/", "--host-record=app.test,127.0.0.1", "--bind-interfaces"];
        await (await site.StartAsync("started", [.. resolver, "--listen-address=127.0.0.2"])).FreezeAsync();
        await site.StartAsync("started", [.. resolver, "--listen-address=127.0.0.3"]);
        var secret = CustomerSecret.Create();
        await site.StartServerAsync(Fixtures.Customers.Record("acme", secret, ["app", "net", "checked"]), ("acme-app", 1080), ("acme-net", 1081));
        var nameservers = site.Folder.Write("resolv.conf", "nameserver 127.0.0.2\nnameserver 127.0.0.3\n");
        (await site.RunAsync($"mount --bind {nameservers} /etc/resolv.conf")).Succeeded();

        // The server's admin port stands in for a service.
        var agent = await site.StartAgentAsync($"""
            server: ws://127.0.0.1:8001
            token: {secret}
            connections: 1
            service-connect-timeout: 3s
            endpoints:
            - acme-app/tcp://app.test:8003
            - acme-net/proxy://?allow=app.test:8003+127.0.0.1:8003
            - acme-checked/tcp://app.test:8003?health=tcp
            """);

        (await site.RunAsync("curl -sS 127.0.0.1:1080/ready && curl -sS -x socks5h://127.0.0.1:1081 app.test:8003/ready")).Succeeded();
        await agent.WaitForLogAsync("acme-checked");
        Assert.DoesNotContain("cannot be resolved", agent.Log, StringComparison.Ordinal);
    }

    [Slow(OnlyWaits = true)]
    [Fact(Timeout = 240_000)]
    public async Task ManyHungLookUps_DoNotHoldUpAServiceInTheHostsFile()
    {
        var dnsmasq = new Tool("dnsmasq", "dnsmasq-base").Require();
        await using var site = await Site.CreateAsync(hosts: "127.0.0.1 near.test");
        await (await site.StartAsync("started", [dnsmasq, "-d", "-C", "/dev/null", "--no-resolv", "--bind-interfaces", "--listen-address=127.0.0.2"])).FreezeAsync();
        var secret = CustomerSecret.Create();
        var names = Enumerable.Range(0, 63).Select(number => $"app{number}").ToArray(); // a customer has at most 64 entries
        var ports = names.Select((name, number) => ($"acme-{name}", 2000 + number));
        await site.StartServerAsync(Fixtures.Customers.Record("acme", secret, ["near", .. names]), [("acme-near", 1080), .. ports]);
        var nameservers = site.Folder.Write("resolv.conf", "nameserver 127.0.0.2\noptions timeout:30 attempts:5\n");
        (await site.RunAsync($"mount --bind {nameservers} /etc/resolv.conf")).Succeeded();
        var configuration = $"""
            server: ws://127.0.0.1:8001
            token: {secret}
            connections: 1
            endpoints: [acme-near/tcp://near.test:8003, {string.Join(", ", names.Select(name => $"acme-{name}/tcp://{name}.test:1"))}]
            """;

        // A blocked thread pool gains a thread each second, which would hide the fault.
        var agent = await site.StartAgentAsync(configuration, "DOTNET_ThreadPool_ForceMaxWorkerThreads=8");
        await agent.WaitForLogAsync("Registered acme-app62");

        // These clients give up, but their look-ups go on.
        await site.RunAsync("curl -s --max-time 3 --parallel --parallel-immediate --parallel-max 63 '127.0.0.1:[2000-2062]'");

        (await site.RunAsync("curl -fsS 127.0.0.1:1080/ready")).Succeeded();
    }
}
