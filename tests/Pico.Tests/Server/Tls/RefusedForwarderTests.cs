using Pico.Agent.ClientPorts;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Server;

namespace Pico.Tests.Server.Tls;

/// <summary>A forwarder at a proxy port that requires client certificates.</summary>
public sealed class RefusedForwarderTests
{
    [Theory]
    [InlineData("foreign", "it rejected the client certificate")]
    [InlineData("expired", "expired at")]
    public async Task Forwarder_WhoseCertificateIsRefused_SaysSo(string certificate, string cause)
    {
        using TestAuthority authority = new("clients"), other = new("other");
        using var folder = new TlsFolder();
        using var log = new RecordingLogger();
        folder.Write(authority.Issue("pico.test"));
        folder.WriteClientCa(authority.Certificate);
        await using var server = await TestServer.StartAsync(options => folder.Set(options.Proxy.Tls));
        var own = (certificate == "expired" ? authority.Issue("job", TestCertificate.InDays(-1)) : other.Issue("job")).WriteTo(folder.Path, "job");
        var options = new PortForwarderOptions { EndpointId = "db", Server = new($"wss://{server.Server.ProxyAddress}") };
        options.ServerTls = new() { CaFile = folder.ClientCaFile, CertificateFile = own.Certificate, KeyFile = own.Key };
        using var stop = new CancellationTokenSource();
        await using var forwarder = new PortForwarder(options, log, PacedClock.Shared);
        var running = forwarder.RunAsync(stop.Token);

        await PortClients.AssertTurnedAwayAsync(forwarder.LocalAddress.Port);

        await log.WaitForAsync(cause, Site.Patience);
        await stop.CancelAsync();
        await running;
    }
}
