using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Installing;

/// <summary>What the native agent offers in its first TLS message, which a customer's firewall sees, and what comes of it.</summary>
[NeedsRelease]
public sealed class ClientHelloTests : IDisposable
{
    private const int SupportedGroups = 10, CompressCertificate = 27, KeyShare = 51;
    private const int X25519 = 0x001d, X25519MlKem768 = 0x11ec;
    private const byte Handshake = 22, ClientHello = 1;
    private const int HeaderSize = 5;
    private const int OnePacket = 1200;
    private const string LargeHello = "Groups = *X25519MLKEM768:X25519";

    private readonly TempFolder _folder = new();
    private readonly TcpListener _firewall = new(IPAddress.Loopback, 0);

    public ClientHelloTests() => _firewall.Start();

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private Uri Url => new($"wss://{_firewall.LocalEndpoint}");

    [Theory(Timeout = 120_000)]
    [InlineData("MinProtocol = TLSv1.2")]
    [InlineData("Groups = nonsense")]
    [InlineData("ECDHParameters = Automatic")]
    public async Task Agent_WithoutGroupsOfTheMachine_NeedsOnePacket_PrefersAPostQuantumKey_AndOffersNoCompression(string line)
    {
        var hello = await ReadFirstHelloAsync(HeldOpenSsl.Configure(line));

        Assert.InRange(hello.Length, 0, OnePacket);
        Assert.Equal(X25519MlKem768, FirstGroupOf(ExtensionsOf(hello)[SupportedGroups]));
        Assert.DoesNotContain(CompressCertificate, ExtensionsOf(hello).Keys);
    }

    [Fact(Timeout = 120_000)]
    public async Task Agent_WithTheFileOfTheManual_OffersOnlyItsGroups()
    {
        var page = await File.ReadAllTextAsync(Path.Combine(Repository.Root, "docs", "customer-guide.md"), Stop);

        var hello = await ReadFirstHelloAsync(page.Split("```ini\n")[1].Split("```")[0]);

        Assert.Equal(X25519, FirstGroupOf(ExtensionsOf(hello)[SupportedGroups]));
        Assert.InRange(hello.Length, 0, OnePacket);
    }

    [Fact(Timeout = 120_000)]
    public async Task AgentAndServer_AgreeOnAPostQuantumKey()
    {
        var tls = TestCertificate.WriteSelfSigned(_folder, "pico.test");
        await using var server = HeldOpenSsl.LaunchServer(HeldOpenSsl.With(), tls);
        await server.WaitUntilReadyAsync();
        await using var agent = LaunchAgent(HeldOpenSsl.With(), "--server-tls.ca-file", tls.Certificate);
        using var near = await _firewall.AcceptTcpClientAsync(Stop);
        using var far = new TcpClient();
        await far.ConnectAsync(IPAddress.Loopback, server.Upstream.Port, Stop);
        var (fromAgent, fromServer) = (near.GetStream(), far.GetStream());

        var first = await PassHelloAsync(fromAgent, fromServer);
        await PassHelloAsync(fromServer, fromAgent); // which asks for the other key
        await PassHelloAsync(fromAgent, fromServer);
        var answer = await PassHelloAsync(fromServer, fromAgent);
        var passing = Task.WhenAny(fromAgent.CopyToAsync(fromServer, Stop), fromServer.CopyToAsync(fromAgent, Stop));

        Assert.Equal(X25519, FirstGroupOf(ExtensionsOf(first)[KeyShare]));
        Assert.Equal(X25519MlKem768, BinaryPrimitives.ReadUInt16BigEndian(ExtensionsOf(answer)[KeyShare]));
        await agent.Process.WaitForLogAsync("Registered ");
        Assert.False(passing.IsCompleted);
    }

    [Fact(Timeout = 120_000)]
    public async Task Check_WhoseSmallHelloGetsNoAnswer_NamesTheHandshake_AtTheServerAndAtAService()
    {
        var check = await CheckBehindTheFirewallAsync(HeldOpenSsl.With());

        Assert.Contains("FAILED  TLS         no response within 5 s to the first TLS message", check, StringComparison.Ordinal);
        Assert.Matches("FAILED  service .* no response within 5 s to the first TLS message", check);
        Assert.DoesNotContain("key exchange", check, StringComparison.Ordinal);
    }

    [Fact(Timeout = 120_000)]
    public async Task CheckAndAgent_WhoseLargeHelloGetsNoAnswer_NameTheKeyExchange_AndTheFile()
    {
        var file = _folder.Write("openssl.cnf", HeldOpenSsl.Configure(LargeHello));
        await using var agent = LaunchAgent(HeldOpenSsl.With(file));
        using (var refused = await _firewall.AcceptTcpClientAsync(Stop))
        {
            await PassHelloAsync(refused.GetStream(), Stream.Null);
            refused.Client.Close(timeout: 0);
        }

        var check = await CheckBehindTheFirewallAsync(HeldOpenSsl.With(file));

        var advice = $"some firewalls read only one packet. Remove the 'Groups' setting from {file}";
        Assert.Equal(2, check.Split('\n').Count(line => line.Contains(advice, StringComparison.Ordinal)));
        await agent.Process.WaitForLogAsync(advice);
    }

    [Fact(Timeout = 120_000)]
    public async Task Agent_WhoseLargeHelloHasWorked_DoesNotBlameItForTheNextFailure()
    {
        var tls = TestCertificate.WriteSelfSigned(_folder, "pico.test");
        await using var server = HeldOpenSsl.LaunchServer(HeldOpenSsl.With(), tls);
        await server.WaitUntilReadyAsync();
        var machine = HeldOpenSsl.With(_folder.Write("openssl.cnf", HeldOpenSsl.Configure(LargeHello)));
        await using var agent = LaunchAgent(machine, "--server-tls.ca-file", tls.Certificate, "--log.level", "debug");
        using (var near = await _firewall.AcceptTcpClientAsync(Stop))
        {
            using var far = new TcpClient();
            await far.ConnectAsync(IPAddress.Loopback, server.Upstream.Port, Stop);
            _ = near.GetStream().CopyToAsync(far.GetStream(), Stop);
            _ = far.GetStream().CopyToAsync(near.GetStream(), Stop);
            await agent.Process.WaitForLogAsync("Registered ");
        }

        using var refused = await _firewall.AcceptTcpClientAsync(Stop);
        var hello = await PassHelloAsync(refused.GetStream(), Stream.Null);
        refused.Client.Close(timeout: 0);

        await agent.Process.WaitForLogAsync($"{Url.Authority} cannot be reached");
        Assert.True(hello.Length > OnePacket);
        Assert.DoesNotContain("key exchange", agent.Process.Log, StringComparison.Ordinal);
    }

    public void Dispose()
    {
        _firewall.Dispose();
        _folder.Dispose();
    }

    /// <summary>Passes records on until one of the handshake has passed, and gives its content.</summary>
    private static async Task<byte[]> PassHelloAsync(Stream from, Stream to)
    {
        while (true)
        {
            var header = new byte[HeaderSize];
            await from.ReadExactlyAsync(header, Stop);
            var content = new byte[BinaryPrimitives.ReadUInt16BigEndian(header.AsSpan(3))];
            await from.ReadExactlyAsync(content, Stop);
            await to.WriteAsync((byte[])[.. header, .. content], Stop);
            if (header[0] == Handshake)
                return content;
        }
    }

    /// <summary>RFC 8446 4.1.2 and 4.1.3.</summary>
    private static Dictionary<int, byte[]> ExtensionsOf(ReadOnlySpan<byte> hello)
    {
        var isClients = hello[0] == ClientHello;
        var rest = hello[(4 + 2 + 32)..]; // the message's header, the version and the random bytes
        rest = rest[(1 + rest[0])..]; // the session
        rest = rest[(2 + (isClients ? BinaryPrimitives.ReadUInt16BigEndian(rest) : 0))..]; // the ciphers
        rest = rest[(1 + rest[0] + 2)..]; // the compression methods, and the length of the extensions
        Dictionary<int, byte[]> extensions = [];
        while (!rest.IsEmpty)
        {
            var end = 4 + BinaryPrimitives.ReadUInt16BigEndian(rest[2..]);
            extensions[BinaryPrimitives.ReadUInt16BigEndian(rest)] = rest[4..end].ToArray();
            rest = rest[end..];
        }

        return extensions;
    }

    private static int FirstGroupOf(byte[] list) => BinaryPrimitives.ReadUInt16BigEndian(list.AsSpan(2));

    private AgentProcess LaunchAgent(Surroundings machine, params string[] options) =>
        AgentProcess.Launch(Url, "web/127.0.0.1:1", machine, ["--http-proxy", "none", "--connections", "1", "--server-connect-timeout", "60s", .. options]);

    private async Task<byte[]> ReadFirstHelloAsync(string configuration)
    {
        await using var agent = LaunchAgent(HeldOpenSsl.With(_folder.Write("openssl.cnf", configuration)));
        using var connection = await _firewall.AcceptTcpClientAsync(Stop);
        return await PassHelloAsync(connection.GetStream(), Stream.Null);
    }

    // The firewall's kernel takes the connections, and nobody answers.
    private async Task<string> CheckBehindTheFirewallAsync(Surroundings machine) => (await HeldOpenSsl.CheckAsync(
        machine, $"web/https://{Url.Authority}?insecure=true", "--server", $"{Url}", "--server-tls.insecure")).Text;
}
