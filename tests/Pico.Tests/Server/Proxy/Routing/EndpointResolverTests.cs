using System.Text;
using Pico.Server.Errors;
using Pico.Server.Proxy.Routing;

namespace Pico.Tests.Server.Proxy.Routing;

/// <summary>Each case is asked as the host of a request, and as a TLS server name.</summary>
public sealed class EndpointResolverTests
{
    [Theory]
    [InlineData("orders", "orders")]
    [InlineData("Orders-2", "Orders-2")]
    [InlineData("0", "0")]
    public void Header_NamesTheEndpoint(string value, string expected) =>
        AssertResolves("", [value], "other.example.com", expected);

    [Theory]
    [InlineData("")]
    [InlineData("-a")]
    [InlineData("a-")]
    [InlineData("a.b")]
    [InlineData("a b")]
    [InlineData("a, a")]
    [InlineData("ä")]
    [InlineData("a123456789012345678901234567890123456789012345678901234567890123")]
    public void Header_Malformed_IsInvalid(string value) =>
        AssertFails("", [value], "orders.example.com", ProxyError.InvalidEndpoint);

    [Fact]
    public void Header_RepeatedWithTheSameValue_NamesTheEndpoint() => AssertResolves("", ["orders", "ORDERS"], "", "ORDERS");

    [Fact]
    public void Header_RepeatedWithAnotherValue_IsInvalid() => AssertFails("", ["orders", "billing"], "", ProxyError.InvalidEndpoint);

    [Theory]
    [InlineData("orders.localhost", "orders")]
    [InlineData("Orders.LOCALHOST:8000", "Orders")]
    [InlineData("orders.localhost.:80", "orders")]
    public void Host_WithoutABaseDomain_NamesAnEndpointUnderLocalhost(string host, string expected) => AssertResolves("", [], host, expected);

    [Theory]
    [InlineData("orders.example.com", "orders")]
    [InlineData("Orders.example.com:8000", "Orders")]
    [InlineData("orders.example.com.", "orders")]
    [InlineData("wiki.storage.localhost", "wiki")]
    public void OtherDomain_WithoutABaseDomain_NamesAnEndpointOnlyAsAServerName(string host, string expected)
    {
        Assert.Equal((ProxyError.MissingEndpoint, ""), Bytes("", [], host));
        Assert.Equal((ProxyError.None, expected), Text("", host));
    }

    [Theory]
    [InlineData("")]
    [InlineData("localhost")]
    [InlineData("localhost:8000")]
    [InlineData("localhost.")]
    [InlineData("10.0.0.1")]
    [InlineData("10.0.0.1:8000")]
    [InlineData("[::1]")]
    [InlineData("[::ffff:10.0.0.1]:8000")]
    [InlineData(":8000")]
    public void Host_AddressOrWithoutDot_IsMissing(string host) => AssertFails("", [], host, ProxyError.MissingEndpoint);

    [Theory]
    [InlineData(".localhost")]
    [InlineData("-x.localhost")]
    [InlineData("a_b.localhost")]
    public void Host_MalformedLabel_IsInvalid(string host) => AssertFails("", [], host, ProxyError.InvalidEndpoint);

    [Theory]
    [InlineData("orders.pico.example.com")]
    [InlineData("orders.PICO.example.com.:443")]
    public void BaseDomain_OneLabelBeforeIt_NamesTheEndpoint(string host) => AssertResolves("pico.example.com", [], host, "orders");

    [Theory]
    [InlineData("orders.example.com")]
    [InlineData("a.orders.pico.example.com")]
    [InlineData("pico.example.com")]
    [InlineData("orderspico.example.com")]
    [InlineData("orders.localhost")]
    [InlineData("orders.pico.example.com.evil.org")]
    public void BaseDomain_AnythingElse_IsMissing(string host) =>
        AssertFails("pico.example.com", [], host, ProxyError.MissingEndpoint);

    [Theory]
    [InlineData("orders.example.com", "orders")]
    [InlineData("orders.eu.example.com", "orders")]
    [InlineData("eu.example.com", "eu")]
    [InlineData("orders.example.org", "orders")]
    public void BaseDomains_InEitherOrder_WorkTogether(string host, string expected)
    {
        AssertResolves("example.com,eu.example.com,.example.org.", [], host, expected);
        AssertResolves("example.org,eu.example.com,example.com", [], host, expected);
    }

    [Theory]
    [InlineData("example.com", "OWN.example.com.:443")]
    [InlineData("example.com", "xn--bcher-kva.example.com")]
    [InlineData("pico", "pico-proxy.pico")]
    [InlineData("pico.svc", "pico-proxy.pico.svc:8000")]
    [InlineData("pico.svc.cluster.local", "pico-proxy.pico.svc.cluster.local.:8000")]
    [InlineData("docker.internal", "host.docker.internal")]
    [InlineData("containers.internal", "host.containers.internal")]
    [InlineData("lima.internal", "host.lima.internal")]
    public void OwnHost_UnderABaseDomain_NamesNoEndpoint(string baseDomain, string host)
    {
        AssertFails(baseDomain, [], host, ProxyError.MissingEndpoint);
        AssertResolves(baseDomain, [], $"orders.{baseDomain}", "orders");
    }

    [Theory]
    [InlineData("Orders.example.com.:8000", true)]
    [InlineData("edge-web.jobs", true)]
    [InlineData("own.example.com", false)]
    [InlineData("pico-proxy.pico", false)]
    [InlineData("localhost:8000", false)]
    [InlineData("10.0.0.1", false)]
    [InlineData("[::1]", false)]
    [InlineData("orders.$(reboot).com", false)]
    [InlineData("", false)]
    public void BaseDomain_IsAdvised_OnlyForADnsNameThatIsNotTheServers(string host, bool isAdvised) =>
        Assert.Equal(isAdvised, CreateResolver("").CouldNameEndpoint(Encoding.ASCII.GetBytes(host)));

    private static EndpointResolver CreateResolver(string baseDomains) =>
        new(baseDomains.Split(','), new(["own.example.com", "bücher.example.com."], ["10.0.0.1", "pico-gossip.pico.svc.cluster.local:8002"]));

    private static void AssertResolves(string baseDomain, string[] headers, string host, string expected)
    {
        Assert.Equal((ProxyError.None, expected), Bytes(baseDomain, headers, host));
        if (headers.Length == 0)
            Assert.Equal((ProxyError.None, expected), Text(baseDomain, host));
    }

    private static void AssertFails(string baseDomain, string[] headers, string host, ProxyError expected)
    {
        Assert.Equal(expected, Bytes(baseDomain, headers, host).Error);
        if (headers.Length == 0)
            Assert.Equal(expected, Text(baseDomain, host).Error);
    }

    private static (ProxyError Error, string Name) Bytes(string baseDomain, string[] headers, string host)
    {
        var resolver = CreateResolver(baseDomain);
        EndpointName name = default;
        foreach (var header in headers)
        {
            if (EndpointResolver.TakeHeader(Encoding.Latin1.GetBytes(header), ref name) is var error and not ProxyError.None)
                return (error, "");
        }

        var result = name.IsEmpty ? resolver.TakeHost(Encoding.Latin1.GetBytes(host), ref name) : ProxyError.None;
        return (result, name.Span.ToString());
    }

    // TLS passthrough has only a host, as text.
    private static (ProxyError Error, string Name) Text(string baseDomain, string host)
    {
        EndpointName name = default;
        var error = CreateResolver(baseDomain).TakeServerName(host, ref name);
        return (error, name.Span.ToString());
    }
}
