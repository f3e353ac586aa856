using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Failures;

/// <summary>What was sent to nobody is tried elsewhere.</summary>
public sealed class RetryTests(SharedServer shared)
{
    [Theory(Timeout = 90_000)]
    [InlineData("--http1.1")]
    [InlineData("--http2-prior-knowledge")]
    public async Task Endpoint_WithOneDeadServiceOfTwo_LosesNoRequest(string version)
    {
        // nginx would answer before it has the body; to that, curl may say that it could not send all of it over HTTP/2.
        await using var service = await WebService.StartAsync(app => app.MapPost("/", async context =>
        {
            await context.Request.Body.CopyToAsync(Stream.Null, context.RequestAborted);
            await context.Response.WriteAsync("ok");
        }));
        await using var web = await shared.ExposeAsync(service.Port);
        await using var dead = await AgentProcess.StartAsync(web.Server.Upstream, $"{web.EndpointId}/http://127.0.0.1:{Ports.Free()}");

        for (var i = 0; i < 30; i++)
        {
            var reply = await Curl.RunAsync([version, "-X", "POST", "-d", "body", "-H", web.Header, web.Url("/")]);
            Assert.Equal("ok", reply.Succeeded().Text);
        }
    }

    [Fact(Timeout = 90_000)]
    public async Task Agent_KilledUnderLoad_TheOtherServesWhatComesAfter()
    {
        await using var nginx = await NginxService.StartAsync("location / { return 200 ok; }");
        await using var web = await shared.ExposeAsync(nginx.Port);
        await using var other = await AgentProcess.StartAsync(web.Server.Upstream, $"{web.EndpointId}/http://127.0.0.1:{nginx.Port}");
        await using var client = await web.ConnectAsync();

        for (var i = 0; i < 300; i++)
        {
            if (i == 100)
                await web.Agent.DisposeAsync();
            await client.SendAsync($"GET / HTTP/1.1\r\nHost: {web.EndpointId}.localhost\r\n\r\n");
            Assert.StartsWith("HTTP/1.1 200 ", await client.ReadHeadAsync(), StringComparison.Ordinal);
            Assert.Equal("ok", await client.ReadTextAsync(2));
        }
    }
}
