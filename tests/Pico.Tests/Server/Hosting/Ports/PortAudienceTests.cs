using Pico.Server.Admin.Status;
using Pico.Server.Hosting;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Auth;
using Pico.Tests.Fixtures.Server;

namespace Pico.Tests.Server.Hosting.Ports;

/// <summary>Whatever says that a port is open also says to whom.</summary>
public sealed class PortAudienceTests
{
    [Theory(Timeout = 120_000)]
    [InlineData("0.0.0.0:0", false, "", "only private networks")]
    [InlineData("0.0.0.0:0", true, "", "anyone who reaches it")]
    [InlineData("127.0.0.1:0", false, "", "only this host")]
    [InlineData("0.0.0.0:0", false, "access=203.0.113.0/24", "only 203.0.113.0/24")]
    [InlineData("0.0.0.0:0", true, "access=token", "anyone who reaches it, with a token")]
    [InlineData("0.0.0.0:0", false, "access=nobody", "nobody")]
    public async Task LogAndStatus_SayWhomThePortAdmits(string listen, bool isOpen, string policy, string admitted)
    {
        using var log = new RecordingLogger();
        var claims = new TestClaims();
        claims.Declare("ssh", policy);
        await using var server = await TestServer.StartAsync(
            o => (o.Proxy.Ports, o.Upstream.Auth.ClaimSource) = ([new("ssh", listen) { Open = isOpen }], claims), log);
        await using var agent = await server.ServeTcpAsync("ssh");

        var port = await server.PortAsync("ssh");
        using var response = await server.AdminAsync("/status/endpoints/ssh");
        var settings = (await response.Content.ReadFromJsonAsync(StatusJson.Default.EndpointStatus, PortClients.Stop))!.Settings!;

        var explained = admitted == "only private networks" ? $"{admitted}; set 'open' on the port to admit everyone" : admitted;
        Assert.Equal(admitted, port.Admits);
        Assert.Contains(new EndpointSetting("port", $"{port.Port} (admits {explained})", "proxy.ports"), settings);
        Assert.Equal(policy == "", settings.Contains(new("forward", "admits only private networks", "proxy.allow-unauthenticated-from")));
        if (policy == "")
            await log.WaitForAsync($"Unless the endpoint has an access rule, it admits {explained}.", Site.Patience);
    }

    [Theory(Timeout = 120_000)]
    [InlineData("127.0.0.1:0", "", "clients from this host; agents from this host; admin requests from this host")]
    [InlineData("0.0.0.0:0", "", "HTTP clients from anywhere; TCP clients from private networks; agents from private networks; admin requests from this host")]
    [InlineData("0.0.0.0:0", "203.0.113.0/24", "agents from private networks and upstream.allow-unauthenticated-from; admin requests from this host")]
    [InlineData("0.0.0.0:0", "0.0.0.0/0,::/0", "agents from anywhere; admin requests from this host")]
    public async Task StartLine_SaysWhomTheServerAdmitsWithoutACredential(string bound, string allowed, string admitted)
    {
        using var log = new RecordingLogger();

        await using var server = await TestServer.StartAsync(Configure, log);

        await log.WaitForAsync($"Without a credential, it admits {admitted}.", Site.Patience);

        void Configure(ServerOptions options)
        {
            (options.Proxy.BindAddress, options.Upstream.BindAddress) = (bound, bound);
            if (allowed.Length > 0)
                (options.Upstream.AllowUnauthenticatedFrom, options.Proxy.Auth.Secret) = (allowed.Split(','), TokenMint.Secret);
        }
    }
}
