using System.Net;
using Pico.Agent.Proxying;
using Pico.Core.Addresses;

namespace Pico.Tests.Agent.Proxying;

/// <summary>The rules of a proxy endpoint. No test here opens a socket or asks a resolver.</summary>
public sealed class AllowListTests
{
    private const string Usual = "db.corp:5432, *.mongo.corp:27017, 10.2.0.0/24:443, [fd00:2::/64]:8000-8099";
    private const string Everything = "0.0.0.0/0:1-65535, [::/0]:1-65535, *.corp:1-65535";

    [Theory]
    [InlineData(Usual, "db.corp", 5432, "10.9.9.9")]
    [InlineData(Usual, "DB.Corp.", 5432, "fd00:9::1")]
    [InlineData(Usual, "a.mongo.corp", 27017, "10.9.9.9")]
    [InlineData(Usual, "a.b.mongo.corp", 27017, "10.9.9.9")]
    [InlineData(Usual, "10.2.0.255", 443, null)]
    [InlineData(Usual, "wiki.corp", 443, "10.2.0.7")]
    [InlineData(Usual, "[fd00:2::7]", 8000, null)]
    [InlineData(Usual, "fd00:2:0:0:0:0:0:7", 8099, null)]
    [InlineData(Usual, "[::ffff:10.2.0.7]", 443, null)]
    [InlineData("127.0.0.1:5432", "127.0.0.1", 5432, null)]
    [InlineData("127.0.0.1:5432", "localhost", 5432, "127.0.0.1")]
    [InlineData("[::1]:5432", "[::1]", 5432, null)]
    [InlineData("169.254.7.7:80", "169.254.7.7", 80, null)]
    [InlineData("bücher.corp:443", "xn--bcher-kva.corp", 443, "10.9.9.9")]
    public void Destination_ThatARuleHas_IsAllowed(string rules, string host, int port, string? resolved) =>
        Assert.True(IsAllowed(rules, host, port, resolved));

    [Theory]
    // Another port.
    [InlineData(Usual, "db.corp", 5433, "10.9.9.9")]
    [InlineData(Usual, "db.corp", 443, "10.9.9.9")]
    [InlineData(Usual, "10.2.0.7", 5432, null)]
    [InlineData(Usual, "[fd00:2::7]", 8100, null)]
    // Another address.
    [InlineData(Usual, "10.2.1.0", 443, null)]
    [InlineData(Usual, "wiki.corp", 443, "10.3.0.7")]
    [InlineData(Usual, "10.9.9.9", 5432, null)]
    // A name that only looks alike.
    [InlineData(Usual, "evilmongo.corp", 27017, "10.9.9.9")]
    [InlineData(Usual, "mongo.corp", 27017, "10.9.9.9")]
    [InlineData(Usual, ".mongo.corp", 27017, "10.9.9.9")]
    [InlineData(Usual, "a.mongo.corp.example", 27017, "10.9.9.9")]
    [InlineData(Usual, "mydb.corp", 5432, "10.9.9.9")]
    [InlineData(Usual, "a.db.corp", 5432, "10.9.9.9")]
    [InlineData(Usual, "other\0.mongo.corp", 27017, "10.9.9.9")]
    [InlineData(Usual, "other .mongo.corp", 27017, "10.9.9.9")]
    [InlineData(Usual, "db.corp..", 5432, "10.9.9.9")]
    // A permitted name that leads to the agent's own machine or link.
    [InlineData(Usual, "db.corp", 5432, "127.0.0.1")]
    [InlineData(Usual, "db.corp", 5432, "127.8.8.8")]
    [InlineData(Usual, "db.corp", 5432, "0.0.0.0")]
    [InlineData(Usual, "db.corp", 5432, "::")]
    [InlineData(Usual, "db.corp", 5432, "::1")]
    [InlineData(Usual, "db.corp", 5432, "::ffff:127.0.0.1")]
    [InlineData(Usual, "db.corp", 5432, "::127.0.0.1")]
    [InlineData(Usual, "db.corp", 5432, "169.254.7.7")]
    [InlineData(Usual, "db.corp", 5432, "fe80::1")]
    [InlineData(Usual, "db.corp", 5432, "64:ff9b::169.254.7.7")]
    [InlineData("db.corp:5432, 127.0.0.1:80", "db.corp", 5432, "127.0.0.1")]
    // A network is not enough for those.
    [InlineData(Everything, "127.0.0.1", 80, null)]
    [InlineData(Everything, "0.0.0.0", 80, null)]
    [InlineData(Everything, "[::]", 80, null)]
    [InlineData(Everything, "169.254.7.7", 80, null)]
    [InlineData("127.0.0.1:80", "0.0.0.0", 80, null)]
    [InlineData("127.0.0.1:80", "127.0.0.2", 80, null)]
    // IPv4 mapped into IPv6 is IPv4.
    [InlineData(Everything, "[::ffff:127.0.0.1]", 80, null)]
    [InlineData(Everything, "[::ffff:7f00:1]", 80, null)]
    [InlineData(Usual, "[::ffff:10.3.0.7]", 443, null)]
    [InlineData("[::/0]:443", "[::ffff:10.3.0.7]", 443, null)]
    [InlineData("[::/0]:443", "10.3.0.7", 443, null)]
    public void Destination_ThatNoRuleHas_IsRefused(string rules, string host, int port, string? resolved) =>
        Assert.False(IsAllowed(rules, host, port, resolved));

    [Theory]
    [InlineData("2130706433")]
    [InlineData("0x7f000001")]
    [InlineData("0X7F.1")]
    [InlineData("127.1")]
    [InlineData("0177.0.0.1")]
    [InlineData("010.2.0.7")]
    [InlineData("10.2.0.7.")]
    [InlineData("10.2.0.256")]
    [InlineData("10.2.0.7 ")]
    [InlineData("[10.2.0.7]")]
    [InlineData("10.2.0.7:443")]
    [InlineData("[fe80::1%2]")]
    [InlineData("[[::1]]")]
    [InlineData("[::1]:80")]
    [InlineData("１０.2.0.7")]
    [InlineData("")]
    public void Host_InAnotherSpelling_IsNeitherAnAddressNorAName(string host) => Assert.Null(Destination.Parse(host, 443));

    [Theory]
    [InlineData("db.corp", 5432, true)]
    [InlineData("anything.example", 443, true)]
    [InlineData("anything.example", 5432, false)]
    [InlineData("db.corp", 22, false)]
    public void Name_IsResolvedOnlyIfARuleCouldAllowIt(string name, int port, bool isResolved) => Assert.Equal(isResolved, Parse(Usual).MayResolve(name, port));

    [Theory]
    [InlineData("10.2.0.0/24:8004", false)]
    [InlineData("agent.corp:8004", false)]
    [InlineData("10.2.0.9:8004", true)]
    public void OwnPort_NeedsARuleThatNamesTheAddress(string rules, bool isAllowed) =>
        Assert.Equal(isAllowed, Parse(rules).Allows(Destination.Parse("agent.corp", 8004)!, IPAddress.Parse("10.2.0.9"), isOwnPort: true));

    [Theory]
    [InlineData("", "the allow list is empty")]
    [InlineData("db.corp", "no valid port")]
    [InlineData("db.corp:*", "no valid port")]
    [InlineData("db.corp:0", "no valid port")]
    [InlineData("db.corp:90-80", "no valid port")]
    [InlineData("10.2.0.0/24", "no valid port")]
    [InlineData("*:443", "not a valid host name")]
    [InlineData("*corp:443", "not a valid host name")]
    [InlineData("db.*.corp:443", "not a valid host name")]
    [InlineData("10.2.0.*:443", "not a valid host name")]
    [InlineData("fd00::1:443", "IPv6 in brackets")]
    [InlineData("https://wiki.corp:443", "not a valid address or network")]
    [InlineData("10.2.0.7/8:443", "has host bits set")]
    [InlineData("010.2.0.7:443", "without leading zeros")]
    [InlineData("[::ffff:10.2.0.7]:443", "write it as IPv4")]
    [InlineData("localhost:5432", "specify the address itself")]
    [InlineData("127.0.0.0/8:5432", "need their own rule")]
    [InlineData("db.corp:5432+oops", "\"oops\"")]
    public void Rule_ThatIsWrongOrInDoubt_IsAnError(string rules, string part)
    {
        Assert.Null(AllowList.Parse(rules, out var error));
        Assert.Contains(part, error, StringComparison.Ordinal);
    }

    [Fact]
    public void List_AsItIsWritten_IsReadAsTheSame()
    {
        var list = Parse($"{Usual} DB2.corp.:1 [::1]:2 10.0.0.1/32:3");

        Assert.Equal("db.corp:5432+*.mongo.corp:27017+10.2.0.0/24:443+[fd00:2::/64]:8000-8099+db2.corp.:1+[::1]:2+10.0.0.1:3", list.ToString());
        Assert.Equal(list, Parse(list.ToString()));
    }

    [Fact]
    public void List_WhoseRuleGetsAFinalDot_IsNarrowed_AndNotTheOtherWayRound()
    {
        Assert.True(Parse("db.corp:443").IsNarrowedBy(Parse("db.corp.:443")));
        Assert.False(Parse("db.corp.:443").IsNarrowedBy(Parse("*.corp:443")));
    }

    private static AllowList Parse(string rules) => AllowList.Parse(rules, out var error) ?? throw new FormatException(error);

    private static bool IsAllowed(string rules, string host, int port, string? resolved)
    {
        var list = Parse(rules);
        return Destination.Parse(host, port) switch
        {
            { Address: { } address } destination => list.Allows(destination, address),
            { Name: { } name } destination => list.Allows(destination, IPAddress.Parse(resolved!)) && list.MayResolve(name, port),
            _ => false,
        };
    }
}
