using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Logging.Abstractions;
using Pico.Agent.ClientPorts;
using Pico.Core.Addresses;
using Pico.Tests.Fixtures.Cli;

namespace Pico.Tests.Core.Addresses;

/// <summary>How the ports of <c>pico forward</c> are written.</summary>
public sealed class ForwardedPortTests
{
    [Theory]
    [InlineData("5432=acme-db", "localhost:5432=acme-db")]
    [InlineData("8443=acme-net/wiki.corp:443", "localhost:8443=acme-net/wiki.corp:443")]
    [InlineData("[::1]:1=net/[fd00::5]:443", "[::1]:1=net/[fd00::5]:443")]
    [InlineData(":1=a, 0.0.0.0:2=b/10.2.0.5:22,", "[::]:1=a 0.0.0.0:2=b/10.2.0.5:22")]
    public void Parse_EachForm_IsRead(string text, string expected)
    {
        var errors = new List<string>();

        Assert.Equal(expected, string.Join(' ', ForwardedPort.Parse([text], errors)));
        Assert.Empty(errors);
    }

    [Fact]
    public void Parse_RandomText_GivesPortsThatReadTheSameAgain_OrSaysWhyNot()
    {
        var random = TestSeed.CreateRandom();
        string[] parts = ["5432=", "5432=db", "=", "/", "/h", ":", ":443", "db", "[::1]", "[", "0", "65536", ",", " ", "\n", "é", "10.0.0.1"];
        for (var i = 0; i < 5000; i++)
        {
            var (text, errors) = ("1" + string.Concat(random.GetItems(parts, random.Next(5))), new List<string>());
            var ports = ForwardedPort.Parse([text], errors);

            Assert.True(ports.Count + errors.Count > 0, text);
            Assert.Equal(ports, ForwardedPort.Parse(ports.Select(port => port.ToString()), errors));
            Assert.DoesNotContain(errors, error => error.Contains('\n', StringComparison.Ordinal));
        }
    }

    [Theory]
    [InlineData("5432=net/db.corp", "a destination must be a host and a port")]
    [InlineData("5432=net/db.corp:0", "a destination must be a host and a port")]
    [InlineData("5432=net/", "a destination must be a host and a port")]
    [InlineData("5432=db.corp:5432", "a destination goes after a slash")]
    [InlineData("db=5432", "expected PORT=ENDPOINT or")]
    [InlineData("5432=", "PORT=ENDPOINT or")]
    [InlineData("5432=a 6379=b 80=-", "'80=-' is not allowed")]
    [InlineData("5432=a 5432=b", "localhost:5432 is specified 2 times")]
    [InlineData("5432=a 6379 b", "6379")]
    [InlineData("5432 net/db.corp:5432", "use PORT=ENDPOINT/HOST:PORT")]
    public async Task Forward_WithAWrongPort_SaysWhatWouldBeRight(string arguments, string advice)
    {
        var (exitCode, _, error) = await CommandLine.RunAsync(["forward", .. arguments.Split(' ')]);

        Assert.Equal(2, exitCode);
        Assert.Contains(advice, error, StringComparison.Ordinal);
    }

    [Fact]
    public void Forwarder_WhoseSecondPortIsTaken_NamesThatPort()
    {
        using var other = new TcpListener(IPAddress.Loopback, 0);
        other.Start();
        var options = new PortForwarderOptions { Ports = ForwardedPort.Parse([$"0=a,{other.LocalEndpoint}=b"], []) };

        var failure = Assert.Throws<SocketException>(() => new PortForwarder(options, NullLoggerFactory.Instance, PacedClock.Shared));

        Assert.StartsWith($"cannot listen on {other.LocalEndpoint}: ", failure.Message, StringComparison.Ordinal);
    }
}
