using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Checking;

/// <summary>A line that drops the customer's packets above 1,300 bytes, or the vendor's, and tells nobody.</summary>
[Slow(OnlyWaits = true)]
public sealed class LargePacketTests
{
    private const int Size = 200_000;

    [Fact(Timeout = 300_000)]
    public async Task Download_ThroughTheAgent_ArrivesWithSmallSegments_AndTheLogNamesTheMtu()
    {
        await using var vendor = await Site.CreateAsync();
        await using var customer = await Site.CreateAsync();
        var address = await ConnectAsync(vendor, customer);
        await StartWebAsync(customer);
        var agent = await customer.StartAsync("Registered ", [.. AgentOf(address)]);

        var download = await vendor.RunAsync("curl -sS --retry 20 --retry-connrefused 127.0.0.1:9000/large | wc -c");

        Assert.Equal($"{Size}", download.Succeeded().Text.Trim());
        Assert.Contains("may be dropping large packets (MTU)", agent.Log, StringComparison.Ordinal);
    }

    [Fact(Timeout = 300_000)]
    public async Task Check_FailsAtThePackets_AndNamesARemedy()
    {
        var program = PicoProgram.NativeAgent ?? throw Tool.Lacking("This test needs the native agent: make publish-agent, and set PICO_TEST_AGENT_BINARY.");
        await using var vendor = await Site.CreateAsync();
        await using var customer = await Site.CreateAsync();
        var address = await ConnectAsync(vendor, customer);

        var check = await customer.RunAsync($"{program} check web/tcp://127.0.0.1:80 --server ws://{address}:8001");

        Assert.Contains("FAILED  packets     small messages get through", check.Text, StringComparison.Ordinal);
        Assert.Contains("tcp_mtu_probing=1", check.Text, StringComparison.Ordinal);
    }

    [Fact(Timeout = 300_000)]
    public async Task LargeRequest_ThroughAForwarder_IsAnswered_AndTheLogNamesTheMtu()
    {
        await using var vendor = await Site.CreateAsync();
        await using var customer = await Site.CreateAsync();
        var address = await ConnectAsync(vendor, customer);
        await StartWebAsync(vendor);
        await vendor.StartAsync("Registered ", [.. AgentOf(address)]);
        var forwarder = await customer.StartAsync(":7000", [.. PicoProgram.Pico, "forward", "7000", "web", "--server", $"ws://{address}:8000"]);

        var answer = await customer.RunAsync($"curl -sS -H 'x-large: {new string('a', 20_000)}' 127.0.0.1:7000/large | wc -c");

        Assert.Equal($"{Size}", answer.Succeeded().Text.Trim());
        Assert.Contains("may be dropping large packets (MTU)", forwarder.Log, StringComparison.Ordinal);
    }

    [Theory(Timeout = 300_000)]
    [InlineData(true)]
    [InlineData(false)]
    public async Task PostQuantumHandshake_ThatLosesPacketsEitherWay_PassesWithSmallSegments_AndCheckNamesThePackets(bool dropsCustomers)
    {
        string[] program = ["env", "OPENSSL_CONF=/dev/null", HeldOpenSsl.Agent];
        await using var vendor = await Site.CreateAsync();
        await using var customer = await Site.CreateAsync();
        var tls = TestCertificate.WriteSelfSigned(vendor.Folder, "pico.test");
        string[] secure = ["--upstream.tls.certificate-file", tls.Certificate, "--upstream.tls.key-file", tls.Key];
        var address = await ConnectAsync(vendor, customer, dropsCustomers, secure);
        await StartWebAsync(customer);
        string[] options = ["web/tcp://127.0.0.1:80", "--server", $"wss://{address}:8001", "--server-tls.insecure", "--connections", "1"];

        var agent = await customer.StartAsync("Registered ", [.. program, "agent", .. options]);
        var download = await vendor.RunAsync("curl -sS --retry 20 --retry-connrefused 127.0.0.1:9000/large | wc -c");
        var check = await customer.RunAsync(string.Join(' ', [.. program, "check", .. options]));

        Assert.Equal($"{Size}", download.Succeeded().Text.Trim());
        Assert.Contains("the TLS handshake stalled; further attempts use smaller packets", agent.Log, StringComparison.Ordinal);
        Assert.Contains("FAILED  packets     small messages get through, but large TLS handshake messages are lost", check.Text, StringComparison.Ordinal);
        Assert.Contains("tcp_mtu_probing=1", check.Text, StringComparison.Ordinal);
    }

    private static string[] AgentOf(string address) =>
        [.. PicoProgram.Pico, "agent", "web/tcp://127.0.0.1:80", "--server", $"ws://{address}:8001", "--connections", "1"];

    /// <summary>Makes the line, and starts the vendor's server.</summary>
    private static async Task<string> ConnectAsync(Site vendor, Site customer, bool dropsCustomers = true, params string[] options)
    {
        var address = await vendor.ConnectAsync(customer);
        (Site Site, string Device) ofVendor = (vendor, "line1"), ofCustomer = (customer, "up0");
        var (receiver, sender) = dropsCustomers ? (ofVendor, ofCustomer) : (ofCustomer, ofVendor);
        // Not by a small MTU: the sender's kernel would see that drop, and count no time-out. A veth would pass segments that travel as one.
        (await receiver.Site.RunAsync($"iptables --append INPUT --in-interface {receiver.Device} --match length --length 1301: --jump DROP")).Succeeded();
        (await sender.Site.RunAsync($"ip link set {sender.Device} gso_max_segs 1")).Succeeded();
        string[] program = ["env", "OPENSSL_CONF=/dev/null", .. PicoProgram.Pico];
        var server = await vendor.StartAsync(
            "", [.. program, "server", "--cluster.bind-addr", "127.0.0.1:0", "--proxy.ports", "web=127.0.0.1:9000", .. options]);
        await server.WaitUntilAsync(
            "the server is ready", async _ => (await vendor.RunAsync("curl -sf localhost:8003/ready")).ExitCode == 0, BackgroundProcess.StartPatience);
        return address;
    }

    private static Task<BackgroundProcess> StartWebAsync(Site site)
    {
        site.Folder.Write("large", new string('a', Size));
        return site.StartAsync("Serving HTTP", Tool.Python.Require(), "-u", "-m", "http.server", "--bind", "127.0.0.1", "80");
    }
}
