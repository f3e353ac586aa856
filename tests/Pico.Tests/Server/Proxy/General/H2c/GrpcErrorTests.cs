using System.Net;
using Microsoft.AspNetCore.Http;
using Pico.Server.Errors;
using Pico.Server.Proxy.Errors;
using Pico.Tests.Fixtures.Proxy;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel.Protocol;

namespace Pico.Tests.Server.Proxy.General.H2c;

/// <summary>Which of Pico's own errors take gRPC's form.</summary>
public sealed class GrpcErrorTests
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("2.0", "application/grpc", "offline", 502, "no_available_upstreams", true)]
    [InlineData("2.0", "application/grpc+proto", "offline", 502, "no_available_upstreams", true)]
    [InlineData("2.0", "application/grpc", "slow", 504, "upstream_timeout", true)]
    [InlineData("2.0", "application/grpc", "db", 421, "protocol_mismatch", false)]
    [InlineData("2.0", "application/grpc-web", "offline", 502, "no_available_upstreams", false)]
    [InlineData("2.0", "application/json", "offline", 502, "no_available_upstreams", false)]
    [InlineData("1.1", "application/grpc", "offline", 502, "no_available_upstreams", false)]
    public async Task Error_KeepsItsStatusAndCode_AndIsUnavailableOnlyForACall(
        string version, string type, string endpoint, int status, string code, bool isGrpc)
    {
        using var observed = Observed.Create();
        await using (var server = await ProxyTestServer.StartAsync(observer: observed.Observer))
        {
            await server.AddAsync("slow", EndpointProtocol.H2C, H2cScript.Serve(), responseTimeout: TimeSpan.FromSeconds(1));
            await server.AddAsync("db", EndpointProtocol.Tcp, _ => Task.CompletedTask);
            using var client = server.CreateClient(endpoint, new Version(version));
            using var content = new ByteArrayContent(new byte[5]) { Headers = { ContentType = new(type) } };

            using var response = await client.PostAsync("/t/Call", content, Cancel);

            var body = await response.Content.ReadAsStringAsync(Cancel);
            Assert.Equal(((HttpStatusCode)status, code), (response.StatusCode, Field(response, "x-pico-error")));
            Assert.Equal(isGrpc ? "application/grpc" : "application/problem+json", response.Content.Headers.ContentType!.MediaType);
            Assert.Equal(isGrpc ? "14" : "", Field(response, "grpc-status"));
            Assert.Equal(isGrpc, body.Length == 0);
            Assert.Matches(isGrpc ? $"^{code}: [ -~]+$" : "^$", Field(response, "grpc-message"));
            await observed.WhenLoggedAsync();
        }

        var entry = Assert.Single(observed.Entries());
        Assert.Equal((status, code), (entry.GetProperty("status").GetInt32(), entry.GetProperty("error").GetString()));
    }

    [Theory]
    [InlineData(nameof(ProxyError.RateLimited), 429)]
    [InlineData(nameof(ProxyError.Overloaded), 503)]
    public async Task Error_ThatIsTemporary_KeepsItsRetryAfter(string error, int status)
    {
        var context = new DefaultHttpContext { Request = { Protocol = HttpProtocol.Http2, ContentType = "application/grpc" } };

        await ProblemResponse.WriteAsync(context, Enum.Parse<ProxyError>(error));

        var response = context.Response;
        Assert.Equal((status, "1", "14"), (response.StatusCode, $"{response.Headers.RetryAfter}", $"{response.Headers["grpc-status"]}"));
    }

    [Fact]
    public async Task Error_OfTheService_PassesWithItsBody()
    {
        await using var server = await ProxyTestServer.StartAsync();
        await server.AddAsync("rpc", EndpointProtocol.H2C, H2cScript.Serve(ended: async (service, id, _) =>
        {
            await service.HeadAsync(id, isLast: false, (":status", "503"), ("content-type", "text/plain"));
            await service.BodyAsync(id, "later", isLast: true);
        }));
        using var client = server.CreateClient("rpc", HttpVersion.Version20);
        using var content = new ByteArrayContent(new byte[5]) { Headers = { ContentType = new("application/grpc") } };

        using var response = await client.PostAsync("/t/Call", content, Cancel);

        Assert.Equal((HttpStatusCode.ServiceUnavailable, "later"), (response.StatusCode, await response.Content.ReadAsStringAsync(Cancel)));
        Assert.Equal("", Field(response, "grpc-status"));
    }

    private static string Field(HttpResponseMessage response, string name) => response.Headers.TryGetValues(name, out var values) ? values.Single() : "";
}
