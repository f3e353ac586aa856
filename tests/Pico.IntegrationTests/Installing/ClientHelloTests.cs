using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using Pico.IntegrationTests.Fixtures;
using Pico.Tests;
using static Pico.IntegrationTests.Installing.Installed;

namespace Pico.IntegrationTests.Installing;

/// <summary>What a release's agent offers in its first TLS message, which a customer's firewall sees.</summary>
public sealed class ClientHelloTests
{
    private const int KeyShare = 51, CompressCertificate = 27;
    private const int X25519 = 0x001d, X25519MlKem768 = 0x11ec;
    private const int OnePacket = 1200;

    [Fact]
    public async Task Agent_WithoutAConfiguration_OffersAPostQuantumKey_AndNoCompression()
    {
        var extensions = ExtensionsOf(await ReadHelloAsync(configuration: ""));

        Assert.Equal(X25519MlKem768, FirstGroupOf(extensions[KeyShare]));
        Assert.DoesNotContain(CompressCertificate, extensions.Keys);
    }

    [Fact]
    public async Task Agent_WithTheFileOfTheUpgradePage_NeedsOnePacket()
    {
        var page = await File.ReadAllTextAsync(Path.Combine(Repository.Root, "docs", "upgrade.md"));

        var hello = await ReadHelloAsync(page.Split("```ini\n")[1].Split("```")[0]);

        Assert.Equal(X25519, FirstGroupOf(ExtensionsOf(hello)[KeyShare]));
        Assert.InRange(hello.Length, 0, OnePacket);
    }

    private static async Task<byte[]> ReadHelloAsync(string configuration)
    {
        using var folder = ReleaseFolder.Copy($"pico-agent-*-linux-{ReleaseFolder.Architecture}.tar.gz");
        await RunAsync(folder, "tar -xzf *.tar.gz");
        folder.Write("openssl.cnf", configuration);
        using var firewall = new TcpListener(IPAddress.Loopback, 0);
        firewall.Start();
        var surroundings = new Surroundings
        {
            Programs = new([folder.File("pico-agent")], Agent: null),
            Environment = new Dictionary<string, string> { ["OPENSSL_CONF"] = folder.File("openssl.cnf") },
        };
        await using var agent = AgentProcess.Launch(new($"wss://{firewall.LocalEndpoint}"), "web/127.0.0.1:1", surroundings, "--http-proxy", "none");

        using var patience = new CancellationTokenSource(BackgroundProcess.StartPatience, TimeProvider.System);
        using var connection = await firewall.AcceptTcpClientAsync(patience.Token);
        var header = new byte[5];
        await connection.GetStream().ReadExactlyAsync(header, patience.Token);
        var hello = new byte[BinaryPrimitives.ReadUInt16BigEndian(header.AsSpan(3))];
        await connection.GetStream().ReadExactlyAsync(hello, patience.Token);
        return hello;
    }

    /// <summary>RFC 8446 4.1.2.</summary>
    private static Dictionary<int, byte[]> ExtensionsOf(ReadOnlySpan<byte> hello)
    {
        var rest = hello[(4 + 2 + 32)..]; // the message's header, the version and the random bytes
        rest = rest[(1 + rest[0])..]; // the session
        rest = rest[(2 + BinaryPrimitives.ReadUInt16BigEndian(rest))..]; // the ciphers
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

    private static int FirstGroupOf(byte[] keyShare) => BinaryPrimitives.ReadUInt16BigEndian(keyShare.AsSpan(2));
}
