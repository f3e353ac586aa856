using Pico.Agent.Endpoints;
using Pico.AgentCommands.Endpoints;
using Pico.Tunnel.Protocol;

namespace Pico.Tests.AgentCommands.Endpoints;

public sealed class EndpointFileParserTests
{
    [Fact]
    public void OrdinaryYaml_WithAnchorsListsAndYes_IsRead()
    {
        const string Yaml = """
            x-tls: &tls {insecure: yes, ciphers: legacy}
            endpoints:
            - <<: *tls
              id: rpc
              address: etcd:2379
              protocol: h2
              access: [10.0.0.0/8, token]
            """;
        var errors = new List<string>();

        var specs = EndpointFileParser.Parse(new StringReader(Yaml), "f", errors);

        Assert.Empty(errors);
        Assert.Equal("rpc/h2://etcd:2379?insecure=true&ciphers=legacy&access=token+10.0.0.0/8", Assert.Single(specs).ToString());
    }

    [Fact]
    public void File_WithEverything_IsRead()
    {
        var (specs, errors) = Parse(
            """
            # what is served here
            endpoints:
            - id: orders
              address: localhost:4000
              health: /ready
              health-interval: 5s
            - id: db
              protocol: TCP
              address: 5432
            - id: secure
              address: https://host:8443
              ca: /etc/ca.pem
              insecure: false
            """);

        Assert.Empty(errors);
        Assert.Equal(
            [
                new EndpointSpec { Id = "orders", Target = new ServiceTarget("localhost", 4000), Health = new HealthCheckSettings { Path = "/ready", Interval = TimeSpan.FromSeconds(5) } },
                new EndpointSpec { Id = "db", Protocol = EndpointProtocol.Tcp, Target = new ServiceTarget("localhost", 5432) },
                new EndpointSpec { Id = "secure", Target = new ServiceTarget("host", 8443), Tls = new TlsSettings { CaFile = "/etc/ca.pem" } },
            ],
            specs);
    }

    [Theory]
    [InlineData("")]
    [InlineData("# nothing\n")]
    [InlineData("---\n")]
    [InlineData("endpoints:\n")]
    [InlineData("endpoints: []\n")]
    public void EmptyFile_HasNoEndpoints(string yaml)
    {
        var (specs, errors) = Parse(yaml);

        Assert.Empty(errors);
        Assert.Empty(specs);
    }

    [Theory]
    [InlineData("endpoint: []", 1, "\"endpoint\" is not a known key")]
    [InlineData("- a/4000", 1, "expected a mapping")]
    [InlineData("endpoints: {a: b}", 1, "must be a list")]
    [InlineData("endpoints:\n- [a/4000]", 2, "must be a mapping")]
    [InlineData("endpoints:\n- id: a\n  address: 4000\n  colour: red", 4, "\"colour\" is not a known key")]
    [InlineData("endpoints:\n- id: a\n  address: 4000\n  health: [/x, /y]", 4, "'health' must be a single value")]
    [InlineData("endpoints:\n- id: a\n  address: 4000\n  tls: {ca: x}", 4, "'tls' must be a single value")]
    [InlineData("endpoints:\n- id: a\n  id: b\n  address: 4000", 3, "'id' is specified twice")]
    [InlineData("endpoints:\n- address: 4000", 2, "has no 'id' key")]
    [InlineData("endpoints:\n- id: a", 2, "has no 'address' key")]
    [InlineData("endpoints:\n- id: a\n  address: localhost:99999", 3, "no valid port")]
    [InlineData("endpoints:\n- id: a\n  address: 1\n  protocol: udp", 4, "is not a supported protocol")]
    [InlineData("endpoints:\n- id: a\n  address: http://h:1\n  protocol: tcp", 4, "begins with http://")]
    [InlineData("endpoints: []\nendpoints: []", 2, "specified twice")]
    [InlineData("endpoints: []\n---\nendpoints: []", 2, "second YAML document")]
    [InlineData("endpoints: [\n", 2, "invalid YAML")]
    public void BrokenFile_IsRefusedWithTheLine(string yaml, int line, string expected)
    {
        var (_, errors) = Parse(yaml);

        var error = Assert.Single(errors);
        Assert.StartsWith($"agent.yaml:{line}: ", error, StringComparison.Ordinal);
        Assert.Contains(expected, error, StringComparison.Ordinal);
    }

    [Fact]
    public void Errors_AreReportedAllAtOnce()
    {
        var (_, errors) = Parse("endpoints:\n- id: -a\n  address: x\n- id: b\n  address: 1\n- id: b\n  address: 2\nmore: 1\n");

        Assert.Equal(4, errors.Count);
    }

    private static (IReadOnlyList<EndpointSpec> Specs, List<string> Errors) Parse(string yaml)
    {
        var errors = new List<string>();
        return (EndpointFileParser.Parse(new StringReader(yaml), "agent.yaml", errors), errors);
    }
}
