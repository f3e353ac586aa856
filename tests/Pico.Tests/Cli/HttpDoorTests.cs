using System.Net;
using System.Net.Sockets;
using Pico.Tests.Fixtures.Cli;

namespace Pico.Tests.Cli;

public sealed class HttpDoorTests
{
    [Fact]
    public async Task Verb_WhoseServerIsNotThere_SaysThatItRefused_AndWhere()
    {
        using var closed = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp); // bound, so that nobody else listens there
        closed.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        var (exitCode, _, error) = await CommandLine.RunAsync("status", "--server", $"http://{closed.LocalEndPoint}");

        Assert.Equal(1, exitCode);
        Assert.Contains($"{closed.LocalEndPoint}: Connection refused", error, StringComparison.Ordinal);
    }
}
