using System.Buffers;
using System.Net;
using System.Text;
using Pico.Agent.Endpoints;
using Pico.Agent.Serving;
using Pico.Server.Proxy.Connections.ProxyProtocol;
using Pico.Tests.Fixtures.Agent;

namespace Pico.Tests.Agent.Serving;

/// <summary>The setting <c>send-proxy</c>. The integration tests show it with Postfix and nginx.</summary>
public sealed class SendProxyTests
{
    [Theory]
    [InlineData("203.0.113.7:4711", "127.0.0.1:25", "PROXY TCP4 203.0.113.7 127.0.0.1 4711 25")]
    [InlineData("[::ffff:203.0.113.7]:0", "[::1]:25", "PROXY TCP4 203.0.113.7 0.0.0.0 0 25")]
    [InlineData("[fe80::7%2]:4711", "127.0.0.1:25", "PROXY TCP6 fe80::7 :: 4711 25")]
    [InlineData(null, "127.0.0.1:25", "PROXY TCP4 0.0.0.0 127.0.0.1 0 25")]
    public void Header_NamesTheClient_InBothVersions(string? client, string service, string line)
    {
        var (from, to) = (client is null ? null : IPEndPoint.Parse(client), IPEndPoint.Parse(service));

        var text = ProxyProtocolHeader.OfClient(ProxyProtocolVersion.V1, from, to);
        var binary = ProxyProtocolHeader.OfClient(ProxyProtocolVersion.V2, from, to);

        Assert.Equal($"{line}\r\n", Encoding.ASCII.GetString(text));
        Assert.Equal((Parse(text).Source, Parse(text).Destination), (Parse(binary).Source, Parse(binary).Destination));
    }

    [Theory]
    [InlineData(ProxyProtocolVersion.V1)]
    [InlineData(ProxyProtocolVersion.V2)]
    public void Header_OfAHealthCheck_NamesNobody(ProxyProtocolVersion version) => Assert.Null(Parse(ProxyProtocolHeader.OfAgent(version)).Source);

    [Theory]
    [InlineData("mail/tcp://localhost:25?send-proxy=v1", null)]
    [InlineData("mail/tcp://localhost:25?health=tcp&send-proxy=v2", null)]
    [InlineData("mail/tcp://localhost:25?send-proxy=true", "use 'v1' or 'v2'")]
    [InlineData("web/4000?send-proxy=v1", "only to tcp://")]
    [InlineData("web/h2c://localhost:4000?send-proxy=v2", "only to tcp://")]
    [InlineData("net/proxy://?allow=db.corp:5432&send-proxy=v2", "only to tcp://")]
    public void Setting_IsOnlyForTcpServices(string text, string? error)
    {
        List<string> errors = [];

        var specs = EndpointSpecParser.Parse([text], errors);

        Assert.Contains(error ?? text, error is null ? $"{Assert.Single(specs)}" : Assert.Single(errors), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("mail/tcp://localhost:25", 1)]
    [InlineData("mail/tcp://localhost:25?send-proxy=v2", 0)]
    [InlineData("mail/tcp://10.0.0.5:25", 0)]
    [InlineData("web/4000", 0)]
    public void Agent_SaysOnce_ThatATcpServiceOnLoopbackSeesLocalClients(string text, int notices)
    {
        using var log = new RecordingLogger();
        var table = new EndpointTable(PacedClock.Shared, log);

        table.Update(EndpointSpecParser.Parse([text], []));
        table.Update(EndpointSpecParser.Parse([text, "other/4001"], []));

        Assert.Equal(notices, log.Messages.Count(line => line.Message.Contains("as a local user", StringComparison.Ordinal)));
    }

    private static ProxyHeader Parse(byte[] bytes)
    {
        Assert.Equal(ProxyHeaderResult.Complete, ProxyHeaderParser.Parse(new ReadOnlySequence<byte>(bytes), out var header, out var length));
        Assert.Equal(bytes.Length, length);
        return header;
    }
}
