using System.Globalization;
using Pico.Agent.Endpoints;
using Pico.Core;
using Pico.Core.Files;
using Pico.Core.Net;

namespace Pico.Tests.Configuration.UserInput;

/// <summary>Times, addresses and words are read alike wherever they stand.</summary>
public sealed class SpellingTests
{
    [Theory]
    [InlineData("2027-01-31T18:00Z", true)]
    [InlineData("2027-01-31T18:00:00.000Z", true)]
    [InlineData("2027-01-31t18:00:00.000000001z", true)]
    [InlineData("2027-01-31 19:00:00+01:00", true)]
    [InlineData("2027-01-31T18:00", false)]
    [InlineData("2027-01-31", false)]
    public void Time_NeedsItsZone_AndNothingElse(string text, bool isTime) =>
        Assert.Equal(isTime ? "2027-01-31T18:00:00Z" : null, Timestamp.TryParse(text, out var time) ? Timestamp.Format(time) : null);

    [Fact]
    public void Time_InAnyZone_IsReadAsItWasWritten()
    {
        var seed = TestSeed.Get();
        var random = new Random(seed);
        for (var round = 0; round < 1000; round++)
        {
            var zone = TimeSpan.FromMinutes(random.Next(-720, 840));
            var time = DateTimeOffset.UnixEpoch.AddTicks(random.NextInt64(TimeSpan.TicksPerDay * 100_000)).ToOffset(zone);
            var text = time.ToString("o", CultureInfo.InvariantCulture);
            Assert.True(Timestamp.TryParse(text, out var read) && read == time, $"PICO_TEST_SEED={seed}: {text}");
            Assert.False(Timestamp.TryParse(text[..random.Next(text.Length - 6)], out _), $"PICO_TEST_SEED={seed}: a part of {text}");
        }
    }

    [Fact]
    public void Address_WithAnOctalNumber_IsRefusedEverywhere()
    {
        Assert.Contains("127.0.0.010 is interpreted as 127.0.0.8", ServiceAddress.TryParse("tcp://127.0.0.010:5432", out _), StringComparison.Ordinal);
        Assert.False(BindAddress.TryParse("127.0.0.010:80", out _));
        Assert.False(DialAddress.TryParse("127.0.0.010:80", out _));
    }

    [Theory]
    [InlineData("127.1:80", "127.0.0.1")]
    [InlineData("127.000.000.001:80", "127.0.0.1")]
    [InlineData("010.example:80", "010.example")]
    public void Address_ThatLeadsWhereItSeemsTo_KeepsWorking(string text, string host) =>
        Assert.Equal(host, ServiceAddress.TryParse(text, out var address) ?? address!.Host);

    [Fact]
    public void Word_InThePlaceOfAPathOrHost_CountsInAnyCase()
    {
        Assert.True(LogOutput.IsStandardOutput("STDOUT"));
        Assert.False(LogOutput.IsStandardOutput("./stdout"));
        Assert.Null(new ProxyChoice("None").For(new Uri("wss://agents.example.com")));
    }
}
