using System.Net;
using Microsoft.Extensions.Logging;
using Pico.Server.Proxy.Forwarded;
using Pico.Tests.Fixtures.Agent;

namespace Pico.Tests.Server.Proxy.Forwarded;

public sealed class DroppedHeadersTests : IDisposable
{
    private readonly TestClock _time = new();
    private readonly RecordingLogger _log = new();
    private readonly DroppedHeaders _dropped;

    public DroppedHeadersTests() => _dropped = new(_time, _log.CreateLogger<DroppedHeaders>());

    [Fact]
    public void Sender_IsNamedOnceWithTheOption()
    {
        Assert.True(Note("10.0.0.1"));
        _time.Advance(DroppedHeaders.Interval);
        Assert.True(Note("::ffff:10.0.0.1"));

        var (level, message) = Assert.Single(_log.Messages);
        Assert.Equal(LogLevel.Warning, level);
        Assert.StartsWith("Dropping X-Forwarded-Proto from 10.0.0.1,", message, StringComparison.Ordinal);
        Assert.Contains("proxy.trusted-proxies", message, StringComparison.Ordinal);
    }

    [Fact]
    public void ManySendersAtOnce_AreNamedOneByOneAsTheyComeAgain()
    {
        Assert.True(Note("10.0.0.1"));
        Assert.False(Note("10.0.0.2"));
        Assert.Single(_log.Messages);

        _time.Advance(DroppedHeaders.Interval);
        Assert.True(Note("10.0.0.2"));
        Assert.Contains(" from 10.0.0.2,", _log.Messages[^1].Message, StringComparison.Ordinal);
    }

    [Fact]
    public void MoreSendersThanAreRemembered_TheOldestIsForgotten()
    {
        for (var i = 0; i <= DroppedHeaders.MaxSenders; i++)
        {
            Assert.True(Note(new IPAddress([10, 0, (byte)(i >> 8), (byte)i]).ToString()));
            _time.Advance(DroppedHeaders.Interval);
        }

        Note("10.0.0.1"); // the second
        Assert.Equal(DroppedHeaders.MaxSenders + 1, _log.Messages.Length);
        Note("10.0.0.0"); // the first
        Assert.Equal(DroppedHeaders.MaxSenders + 2, _log.Messages.Length);
    }

    [Fact]
    public void ProxyProtocol_EachCaseNamesItsRemedy()
    {
        _dropped.NoteProxyProtocol(IPAddress.Loopback, isOn: false);
        _time.Advance(DroppedHeaders.Interval);
        _dropped.NoteProxyProtocol(IPAddress.Parse("10.0.0.2"), isOn: true);
        _time.Advance(DroppedHeaders.Interval);
        Assert.True(_dropped.Note(IPAddress.Loopback, "Forwarded"u8, behindProxyProtocol: true));

        Assert.Collection(
            _log.Messages,
            m => Assert.Contains("proxy.proxy-protocol is off", m.Message, StringComparison.Ordinal),
            m => Assert.Contains("proxy.trusted-proxies", m.Message, StringComparison.Ordinal),
            m => Assert.Contains("proxy.proxy-protocol-from-http-proxy", m.Message, StringComparison.Ordinal));
    }

    public void Dispose() => _log.Dispose();

    private bool Note(string sender) => _dropped.Note(IPAddress.Parse(sender), "X-Forwarded-Proto"u8, behindProxyProtocol: false);
}
