using System.Net;
using Pico.Core;
using Pico.Core.Endpoints;

namespace Pico.Tests.Core;

public sealed class IpNetworksTests
{
    [Theory]
    [InlineData("10.0.0.0/8", "10.0.0.0/8")]
    [InlineData("203.0.113.7", "203.0.113.7/32")]
    [InlineData("FD00::/8", "fd00::/8")]
    [InlineData("0.0.0.0/0", "0.0.0.0/0")]
    public void Network_WrittenPlainly_RaisesNoDoubt(string text, string expected)
    {
        Assert.True(IpNetworks.TryParse(text, out var network, out var doubt));
        Assert.Equal((expected, null), (network.ToString(), doubt));
    }

    [Theory]
    [InlineData("203.0.113.7/3", "use 192.0.0.0/3 for the whole network, or 203.0.113.7 for one address")]
    [InlineData("2001:db8::1/8", "use 2000::/8 for the whole network")]
    [InlineData("127/8", "is interpreted as 0.0.0.0/8")]
    [InlineData("0177.0.0.1", "is interpreted as 127.0.0.1/32")]
    [InlineData("::ffff:10.0.0.1", "such as 10.0.0.1")]
    [InlineData("[::1]", "without brackets")]
    public void Network_Mistyped_IsExplainedAndRefusedInAccess(string text, string expected)
    {
        Assert.True(IpNetworks.TryParse(text, out _, out var doubt));
        Assert.Contains(expected, doubt, StringComparison.Ordinal);
        Assert.False(EndpointPolicy.None.TrySet("access", $"token+{text}", out _, out var error));
        Assert.Contains(expected, error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("192.168.1.10/24", "192.168.1.0/24")]
    [InlineData("10.1.2.3/8", "10.0.0.0/8")]
    [InlineData("fd00::1/8", "fd00::/8")]
    [InlineData("2001:db8::1/64", "2001:db8::/64")]
    public void Access_WithTheAddressOfAnInterface_MeansItsNetworkAndTellsTheNode(string text, string meant)
    {
        Assert.True(EndpointPolicy.TryParse($"access={text}&access=token", out var policy, out _));
        Assert.True(EndpointPolicy.TryParse(policy.Encode(), out var atNode, out _));

        Assert.Equal($"access=token+{meant}", atNode.ToString());
        Assert.Equal([text], atNode.Access.WithHostBits);
    }

    [Theory]
    [InlineData("")]
    [InlineData("10.0.0.0/")]
    [InlineData("10.0.0.0/33")]
    [InlineData("example.com")]
    public void Text_ThatIsNoNetwork_IsNotRead(string text) => Assert.False(IpNetworks.TryParse(text, out _, out _));

    [Fact]
    public void Contains_MappedOrUnknownAddress_CountsAsIpv4OrAsOutside()
    {
        IPNetwork[] networks = [IPNetwork.Parse("10.0.0.0/8")];

        Assert.True(IpNetworks.Contains(networks, IPAddress.Parse("::ffff:10.1.2.3")));
        Assert.False(IpNetworks.Contains(networks, null));
    }
}
