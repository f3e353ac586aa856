using System.Net.Sockets;
using Pico.Agent.Net;
using Pico.AgentCommands.Checking;
using Pico.Tests.Fixtures.Agent;

namespace Pico.Tests.Agent.Dialing;

/// <summary>What the agent and its check advise when a hotel's login page answers in the server's place.</summary>
public sealed class LoginPageTests
{
    private const string Host = "agents.vendor.test";

    [Theory(Timeout = 120_000)]
    [InlineData("login.hotel.test", false, "Otherwise check the server's address")]
    [InlineData("login.hotel.test", true, "If the certificate is the server's, add --server-tls.server-name NAME")]
    [InlineData(Host, false, "If the CA belongs to the operator or to your own firewall, add its certificate to the CA file")]
    public async Task Advice_IsToLogIn_AndNotToTrustThePage(string name, bool isTrusted, string otherwise)
    {
        var stop = TestContext.Current.CancellationToken;
        using var folder = new TempFolder();
        using TestAuthority known = new("known"), hotel = new("hotel");
        using var certificate = (isTrusted ? known : hotel).Issue(name);
        using var page = new TestService();
        using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        await socket.ConnectAsync("127.0.0.1", page.Port, stop);
        var accepting = TestTls.AcceptAsync(await page.Connections.Reader.ReadAsync(stop), new() { ServerCertificateContext = TestTls.Context(certificate) });
        var caFile = CertificateFiles.WriteChain(folder.Path, "ca.crt", known.Certificate);

        var failure = await Assert.ThrowsAsync<TlsException>(async () =>
            await TlsClient.AuthenticateAsync(new NetworkStream(socket, ownsSocket: true), Host, new() { CaFile = caFile }, TlsAdvice.Server, stop));

        Assert.EndsWith($"log in with a browser, and do not trust its certificate. {otherwise}", failure.Message, StringComparison.Ordinal);
        var remedy = new Remedies(new($"wss://{Host}"), new(), proxy: null, DateTimeOffset.UnixEpoch, isWindows: false).Of(CheckStep.Tls, failure);
        Assert.Equal(name == Host, remedy.Contains("ca-file", StringComparison.Ordinal));
        await Record.ExceptionAsync(async () => await (await accepting).DisposeAsync());
    }
}
