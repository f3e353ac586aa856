using System.Net;
using System.Net.Sockets;
using System.Text;
using Pico.Tests.Fixtures.Proxy;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;

namespace Pico.Tests.Server.Proxy.General;

/// <summary>Services that authenticate the connection and not the request (NTLM, Negotiate), behind the general path.</summary>
public sealed class Http1AuthenticationTests
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public static TheoryData<string> Versions => ["1.1", "2.0"];

    [Theory]
    [MemberData(nameof(Versions))]
    public async Task Login_IsItsClientsAlone(string version)
    {
        await using var server = await ProxyTestServer.StartAsync();
        await server.AddAsync("a", EndpointProtocol.Http, LoginAsync);
        // Each client has a connection of its own.
        using var alice = server.CreateClient("a", new Version(version));
        using var bob = server.CreateClient("a", new Version(version));

        await LogInAsync(alice, "alice");

        Assert.Equal((HttpStatusCode.Unauthorized, ""), await AskAsync(bob));
        Assert.Equal((HttpStatusCode.OK, "alice"), await AskAsync(alice));
        await LogInAsync(bob, "bob");
        Assert.Equal((HttpStatusCode.OK, "alice"), await AskAsync(alice));
        Assert.Equal((HttpStatusCode.OK, "bob"), await AskAsync(bob));
    }

    [Fact]
    public async Task Http2_RequestBesideAHandshake_LeavesItAlone()
    {
        await using var server = await ProxyTestServer.StartAsync();
        await server.AddAsync("a", EndpointProtocol.Http, LoginAsync);
        using var alice = server.CreateClient("a", HttpVersion.Version20);
        Assert.Equal(HttpStatusCode.Unauthorized, (await AskAsync(alice, WindowsLogin.Begin)).Status);

        Assert.Equal(HttpStatusCode.Unauthorized, (await AskAsync(alice)).Status);

        Assert.Equal((HttpStatusCode.OK, "alice"), await AskAsync(alice, WindowsLogin.Finish("alice")));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Http11_HandshakeLost_ClientsConnectionClosesWithoutAnAnswer(bool whenAsked)
    {
        await using var server = await ProxyTestServer.StartAsync();
        var ended = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await server.AddAsync("a", EndpointProtocol.Http, async stream =>
        {
            await stream.WriteAsync(Encoding.Latin1.GetBytes(new WindowsLogin().Answer(await ProxyTestServer.ReadHeadAsync(stream))));
            if (whenAsked)
                await ProxyTestServer.ReadHeadAsync(stream);
            stream.CompleteOutput();
            ended.TrySetResult();
        });
        using var alice = new TcpClient();
        await alice.ConnectAsync(server.Url.Host, server.Url.Port, Cancel);
        using var reader = new StreamReader(alice.GetStream());
        await alice.GetStream().WriteAsync(Request(WindowsLogin.Begin), Cancel);
        while (await reader.ReadLineAsync(Cancel) is { Length: > 0 })
        {
            // The challenge has no body.
        }

        if (!whenAsked)
        {
            // What another client is answered afterwards comes after the end of this stream.
            await ended.Task;
            using var bob = server.CreateClient("a", HttpVersion.Version11);
            await AskAsync(bob);
        }

        await alice.GetStream().WriteAsync(Request(WindowsLogin.Finish("alice")), Cancel);

        Assert.Equal("", await reader.ReadToEndAsync(Cancel));
    }

    [Fact]
    public async Task Http11_ServiceClosesBehindTheChallenge_LastStepGoesToNoOtherConnection()
    {
        await using var server = await ProxyTestServer.StartAsync();
        var streams = 0;
        await server.AddAsync("a", EndpointProtocol.Http, async stream =>
        {
            Interlocked.Increment(ref streams);
            var challenge = new WindowsLogin().Answer(await ProxyTestServer.ReadHeadAsync(stream));
            await stream.WriteAsync(Encoding.Latin1.GetBytes(challenge.Replace("\r\n\r\n", "\r\nConnection: close\r\n\r\n", StringComparison.Ordinal)));
        });

        var answers = await server.AskAsync(Encoding.ASCII.GetString([.. Request(WindowsLogin.Begin), .. Request(WindowsLogin.Finish("alice"))]));

        Assert.Single(answers.Split("HTTP/1.1 401 ")[1..]);
        Assert.Equal(1, streams);
    }

    private static byte[] Request(string credentials) => Encoding.ASCII.GetBytes($"GET / HTTP/1.1\r\nHost: a.example.com\r\nAuthorization: {credentials}\r\n\r\n");

    private static async Task LogInAsync(HttpClient client, string user)
    {
        Assert.Equal(HttpStatusCode.Unauthorized, (await AskAsync(client, WindowsLogin.Begin)).Status);
        Assert.Equal((HttpStatusCode.OK, user), await AskAsync(client, WindowsLogin.Finish(user)));
    }

    private static async Task<(HttpStatusCode Status, string Text)> AskAsync(HttpClient client, string? credentials = null)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, "/") { Version = client.DefaultRequestVersion, VersionPolicy = HttpVersionPolicy.RequestVersionExact };
        if (credentials is not null)
            request.Headers.TryAddWithoutValidation("Authorization", credentials);
        using var response = await client.SendAsync(request, Cancel);
        return (response.StatusCode, await response.Content.ReadAsStringAsync(Cancel));
    }

    private static async Task LoginAsync(TunnelStream stream)
    {
        var login = new WindowsLogin();
        while (true)
            await stream.WriteAsync(Encoding.Latin1.GetBytes(login.Answer(await ProxyTestServer.ReadHeadAsync(stream))));
    }
}
