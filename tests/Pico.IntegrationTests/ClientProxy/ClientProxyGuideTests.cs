using System.Text.Json;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.ClientProxy;

/// <summary>Runs the commands and samples of the client proxy's page, through a node that relays. <c>ClientProxyClientTests</c> runs the one in C#.</summary>
public sealed class ClientProxyGuideTests
{
    internal static readonly Tool Java = new("java", "default-jdk-headless");
    private static readonly Tool Ncat = new("ncat", "ncat");

    [Slow]
    [Fact(Timeout = 900_000)]
    public async Task EachClient_ReachesTheCustomer_AndBothLogsSayWhoCame()
    {
        await RequireClientsAsync();
        await using var network = await ClientProxyNetwork.StartAsync("acme");
        var tls = TestCertificate.WriteSelfSigned(network.Vendor.Folder, "pico.example.com");
        File.Copy(tls.Certificate, network.Vendor.Folder.File("ca.pem"));
        await network.AddNodeAsync("secure", "127.0.0.2:443", "--proxy.tls.certificate-file", tls.Certificate, "--proxy.tls.key-file", tls.Key);
        var (acme, agent) = await network.AddCustomerAsync("acme");
        await StartSshAsync(network, acme);

        Assert.Equal("acme", await network.OutputAsync(Guide.Script("Give a job a token")));
        var token = await network.OutputAsync(Guide.Script("Grant temporary access") + "echo $TOKEN");
        File.Copy(network.WikiTls.Certificate, network.Vendor.Folder.File("acme-ca.pem"));
        Assert.Equal("acme acme acme acme", await network.OutputAsync(Guide.Sample("Proxy/curl.sh"), token));
        Assert.Equal("build host of acme", await network.OutputAsync(Guide.Sample("Proxy/ssh.sh"), token));
        network.Vendor.Folder.Write("wiki.py", Guide.Sample("Proxy/wiki.py"));
        Assert.Equal("acme", await network.OutputAsync($"{Tool.Python.Require()} wiki.py", token));
        network.Vendor.Folder.Write("Wiki.java", Guide.Sample("Proxy/Wiki.java"));
        Assert.Equal("acme", await network.OutputAsync(TrustWikiInJava(network) + Guide.Script("Java"), token));

        await network.ClientProxy.WaitForLogAsync("\"destination\":\"build.corp:22\"");
        var logged = Lines(network.ClientProxy)[0];
        foreach (var shown in JsonElement.Parse(Guide.Blocks("Audit connections", "json")[0]).EnumerateObject())
            Assert.Equal(shown.Name == "client" ? "127.0.0.1" : shown.Value.GetString(), logged.GetProperty(shown.Name).GetString());
        Assert.All(Lines(network.ClientProxy), line => Assert.Equal("hub", line.GetProperty("relayNode").GetString()));

        // Only the node with TLS lacks proxy.send-subject.
        await agent.WaitForLogAsync("\"destination\":\"build.corp:22\"");
        var subjects = Lines(agent).Select(line => line.TryGetProperty("subject", out var subject) ? subject.GetString()! : "");
        Assert.Equal(["job-42", ""], subjects.Where(subject => subject != "ann@example.com"));
        Assert.Contains("ann@example.com", subjects);
        Assert.DoesNotContain("eyJ", network.Log + agent.Log, StringComparison.Ordinal);
    }

    /// <summary>It needs <c>mongod</c> on the PATH, as conda-forge's package mongodb has it: <c>--filter-trait Runs=BeforeRelease</c>.</summary>
    [Fact(Timeout = 900_000)]
    [Trait("Runs", "BeforeRelease")]
    public async Task MongoDriver_WithOneSeed_DiscoversThreeMembers_AndFollowsAnElection()
    {
        var mongod = new Tool("mongod", "mongodb").Require();
        NodeService.Require("mongodb");
        var client = $"{Tool.Node.Require()} {Path.Combine(AppContext.BaseDirectory, "Peers", "mongo_client.js")}";
        await using var network = await ClientProxyNetwork.StartAsync("acme");
        var (acme, _) = await network.AddCustomerAsync("acme");
        foreach (var address in ClientProxyNetwork.MongoAddresses)
        {
            var data = Directory.CreateDirectory(acme.Folder.File(address)).FullName;
            await acme.StartAsync("Waiting for connections", mongod, "--replSet", "rs", "--bind_ip", address, "--dbpath", data, "--nounixsocket", "--quiet");
        }

        (await acme.RunAsync($"{client} initiate")).Succeeded();

        var used = await network.OutputAsync($"{client} use \"{Guide.Blocks("MongoDB", "text")[0].Trim()}\"", await network.MintAsync("--endpoints acme-net"));

        Assert.Equal("members m0.mongo.corp:27017 m1.mongo.corp:27017 m2.mongo.corp:27017\nanother primary\ndocuments 2", used);
    }

    private static async Task RequireClientsAsync()
    {
        foreach (var tool in new[] { Java, Ncat, Tool.Ssh, Tool.Sshd })
            tool.Require();
        if ((await Command.RunAsync(Tool.Python, "-c", "import requests")).ExitCode != 0)
            throw Tool.Missing("The module requests", "python3-requests");
    }

    private static JsonElement[] Lines(BackgroundProcess program) =>
        [.. program.Log.Split('\n').Where(line => line.StartsWith('{')).Select(line => JsonElement.Parse(line))];

    internal static string TrustWikiInJava(ClientProxyNetwork network) => $"""
        openssl pkcs12 -export -in {network.WikiTls.Certificate} -inkey {network.WikiTls.Key} -passout pass:secret -out trust.p12
        export JAVA_TOOL_OPTIONS='-Djavax.net.ssl.trustStore=trust.p12 -Djavax.net.ssl.trustStorePassword=secret -XX:TieredStopAtLevel=1'

        """;

    // The vendor's ssh gets a configuration of the test's own, with the key and the known host.
    private static async Task StartSshAsync(ClientProxyNetwork network, Site customer)
    {
        var key = customer.Folder.File("key");
        (await Command.RunAsync(Tool.SshKeygen, "-q", "-t", "ed25519", "-N", "", "-f", key)).Succeeded();
        var known = customer.Folder.Write("known_hosts", $"acme.build.corp {await File.ReadAllTextAsync($"{key}.pub", TestContext.Current.CancellationToken)}");
        await network.AddProgramAsync(
            "ssh", $"exec {Tool.Ssh.Require()} -F none -i {key} -o BatchMode=yes -o IdentityAgent=none -o UserKnownHostsFile={known} \"$@\"");
        var configuration = customer.Folder.Write("sshd_config", $"""
            ListenAddress 10.2.0.5:22
            HostKey {key}
            AuthorizedKeysFile {key}.pub
            AuthenticationMethods publickey
            DisableForwarding yes
            StrictModes no
            PidFile none
            ForceCommand echo build host of acme
            """);
        Directory.CreateDirectory("/run/sshd"); // root's sshd needs it, and leaves it to systemd to make
        await customer.StartAsync("Server listening", Tool.Sshd.Require(), "-D", "-e", "-f", configuration);
    }
}
