using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Logging;
using Pico.Gossip;
using Pico.Gossip.Network;
using Pico.Tests.Fixtures.Agent;

namespace Pico.Tests.Gossip.Network;

public sealed class JoinResolverTests
{
    [Theory]
    [InlineData(SocketError.HostNotFound, new[] { LogLevel.Information, LogLevel.Warning })]
    [InlineData(SocketError.TryAgain, new[] { LogLevel.Warning })]
    public async Task Name_ThatDoesNotResolve_IsAWarning_UnlessItsServiceMayStillBeNew(SocketError error, LogLevel[] expected)
    {
        var clock = new TestClock();
        using var log = new RecordingLogger();
        var options = new GossipOptions
        {
            Life = new("a", 1),
            Bind = new IPEndPoint(IPAddress.Loopback, 8002),
            Join = ["pico-gossip"],
            Resolve = (_, _) => throw new SocketException((int)error),
        };
        var resolver = new JoinResolver(options, _ => { }, clock, log);

        for (var attempt = 0; attempt < 4; attempt++)
        {
            Assert.Empty(await resolver.ResolveAsync(TestContext.Current.CancellationToken));
            clock.Advance(TimeSpan.FromSeconds(30));
        }

        Assert.Equal(expected, log.Messages.Select(line => line.Level));
    }
}
