using System.Net;
using Pico.Gossip.Network;

namespace Pico.Tests.Gossip.Network;

/// <summary>When a node advertises another address. The machine's first address is on the route to other machines.</summary>
public sealed class AddressTrackerTests
{
    private const string Loopback = "127.0.0.1";
    private const string Old = "192.0.2.1";
    private const string New = "192.0.2.2";
    private const string Peer = "192.0.2.9";
    private const int Limit = AddressTracker.MissingLimit;

    private readonly AddressTracker _tracker;
    private string[] _addresses = [Old];
    private string _advertised = Old;
    private int _lookups;

    public AddressTrackerTests() => _tracker = new(isGuess: true, FindSource, address => _addresses.Contains(address.ToString()));

    [Theory]
    [InlineData(Peer, Old)]
    [InlineData("127.0.1.1", Loopback)]
    [InlineData(Old, Loopback)]
    public void Loopback_IsGivenUpOnlyForAnotherMachine(string sender, string expected)
    {
        _advertised = Loopback;

        Assert.Equal(expected, Hear(sender, 0));
    }

    [Theory]
    [InlineData(Peer, New)]
    [InlineData(Loopback, Loopback)]
    public void Address_ThatStaysMissing_IsReplacedByTheOneTowardsTheSender(string sender, string expected)
    {
        _addresses = [New];

        Assert.Equal(Old, Hear(sender, 0));
        Assert.Equal(Old, Hear(sender, Limit / 2));
        Assert.Equal(expected, Hear(sender, Limit));
    }

    [Fact]
    public void Address_ThatIsBrieflyMissingTwice_Stays()
    {
        _addresses = [New];
        Hear(Peer, 0);
        _addresses = [Old];
        Hear(Peer, Limit / 2);
        _addresses = [New];

        Assert.Equal(Old, Hear(Peer, 10 * Limit));
    }

    [Theory]
    [InlineData(true, Old)]
    [InlineData(false, New)]
    public void Address_ThatIsNotOnTheRoute_StaysOnceItIsKnown(bool hasMet, string expected)
    {
        _addresses = [New, Old];
        Hear(Peer, 0, hasMet);

        Assert.Equal(expected, Hear(Peer, 10 * Limit, hasMet));
    }

    [Fact]
    public void Address_ThatReturnsAfterAFallback_IsAdvertisedAgain()
    {
        _addresses = [New];
        Hear(Peer, 0);
        Assert.Equal(New, Hear(Peer, Limit));
        _addresses = [Old, New];

        Assert.Equal(Old, Hear(Peer, 2 * Limit));
    }

    [Fact]
    public void Packets_WithinASecond_CostOneLookup()
    {
        for (var now = 0; now < 1000; now++)
            Hear(Peer, now);

        Assert.Equal(1, _lookups);
    }

    private string Hear(string sender, long now, bool hasMet = true)
    {
        if (_tracker.Choose(IPAddress.Parse(_advertised), new(IPAddress.Parse(sender), 8002), hasMet, now) is { } chosen)
            _advertised = chosen.ToString();
        return _advertised;
    }

    private IPAddress FindSource(IPEndPoint other)
    {
        _lookups++;
        return IPAddress.IsLoopback(other.Address) ? IPAddress.Loopback : IPAddress.Parse(_addresses[0]);
    }
}
