using System.Globalization;
using System.Net;
using Pico.Core;

namespace Pico.Tests.Configuration;

/// <summary>What is true of every duration and address, tried with random ones. The seed is printed; <c>PICO_TEST_SEED</c> repeats a run.</summary>
public sealed class GrammarTests
{
    private const int Tries = 2000;
    private readonly Random _random = TestSeed.CreateRandom();

    [Fact]
    public void Duration_AsItIsWritten_IsReadAsTheSame() => Repeat(() =>
    {
        // From a tick to ten years, each length as often as the others.
        var duration = new TimeSpan((long)Math.Pow(TimeSpan.FromDays(3650).Ticks, _random.NextDouble()));

        Assert.True(Duration.TryParse(Duration.Format(duration), out var read), Duration.Format(duration));
        Assert.Equal(duration, read);
    });

    [Fact]
    public void Duration_OfOneNumberWithAFraction_IsThatManyOfItsUnit() => Repeat(() =>
    {
        var (unit, seconds) = _random.GetItems([("ms", 0.001), ("s", 1), ("m", 60), ("h", 3600), ("d", 86400)], 1)[0];
        var count = Math.Round(_random.NextDouble() * 1000, _random.Next(4));

        Assert.True(Duration.TryParse(count.ToString(CultureInfo.InvariantCulture) + unit, out var read));
        Assert.Equal(count * seconds, read.TotalSeconds, tolerance: 1e-6);
    });

    [Theory]
    [InlineData("1.5m", 90_000)]
    [InlineData(" 10s ", 10_000)]
    [InlineData(".5s", 500)]
    [InlineData("1.5h30m", 7_200_000)]
    [InlineData("36500d", 3_153_600_000_000)]
    public void Duration_AsPeopleWriteIt_IsRead(string text, double milliseconds)
    {
        Assert.True(Duration.TryParse(text, out var read));
        Assert.Equal(milliseconds, read.TotalMilliseconds);
    }

    [Theory]
    [InlineData("")]
    [InlineData("10")]
    [InlineData("s")]
    [InlineData("-1s")]
    [InlineData("1.2.3s")]
    [InlineData("1s1m")]
    [InlineData("1s1s")]
    [InlineData("1 s")]
    [InlineData("1S")]
    [InlineData("1w")]
    [InlineData("36501d")]
    [InlineData("99999999999999999999999999999999999999d")]
    public void Duration_ThatIsNone_IsRefused(string text) => Assert.False(Duration.TryParse(text, out _));

    [Fact]
    public void BindAddress_OfAnyIPAddressAndPort_IsThat() => Repeat(() =>
    {
        var expected = AnyEndPoint(leastPort: 0);

        Assert.True(BindAddress.TryParse(expected.ToString(), out var address), expected.ToString());
        Assert.Equal(expected, address.EndPoint);
    });

    [Fact]
    public void DialAddress_OfAnyIPAddress_IsThatWithItsPortOrNone() => Repeat(() =>
    {
        var expected = AnyEndPoint(leastPort: 1);

        Assert.True(DialAddress.TryParse(expected.ToString(), out var address), expected.ToString());
        Assert.Equal(new DialAddress(expected.Address.ToString(), expected.Port), address);
        Assert.True(DialAddress.TryParse(expected.Address.ToString(), out address), expected.Address.ToString());
        Assert.Equal(new DialAddress(expected.Address.ToString(), null), address);
    });

    [Fact]
    public void AnyText_IsReadOrRefused_AndNothingIsThrown() => Repeat(() =>
    {
        var text = new string(_random.GetItems("0123456789.:[]*%-dhms lo/é\0".AsSpan(), _random.Next(12)));

        // What is read can be written, and read again.
        if (Duration.TryParse(text, out var duration))
            Assert.True(Duration.TryParse(Duration.Format(duration), out _), text);
        if (BindAddress.TryParse(text, out var bind))
            Assert.True(BindAddress.TryParse(bind.EndPoint.ToString(), out _), text);
        if (DialAddress.TryParse(text, out var dial))
            Assert.True(DialAddress.TryParse(dial.Host, out _), text);
    });

    private static void Repeat(Action test)
    {
        for (var i = 0; i < Tries; i++)
            test();
    }

    private IPEndPoint AnyEndPoint(int leastPort)
    {
        var bytes = new byte[_random.Next(2) == 0 ? 4 : 16];
        _random.NextBytes(bytes);
        return new IPEndPoint(new IPAddress(bytes), _random.Next(leastPort, IPEndPoint.MaxPort + 1));
    }
}
