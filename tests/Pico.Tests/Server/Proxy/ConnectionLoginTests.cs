using System.Net;
using System.Text;
using Pico.Tests.Fixtures.Proxy;
using Pico.Tunnel;
using static Pico.Tests.Fixtures.Proxy.WaysIn;

namespace Pico.Tests.Server.Proxy;

/// <summary>Services that authenticate the connection and not the request (NTLM, Negotiate), on every way in.</summary>
public sealed class ConnectionLoginTests
{
    private static readonly (HttpStatusCode, string) Refused = (HttpStatusCode.Unauthorized, "");

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public static MatrixTheoryData<string, bool> Http1WaysAndChoice => new([Fresh, HandedOver, OwnPort], [false, true]);

    [Theory]
    [MemberData(nameof(EveryWay), MemberType = typeof(WaysIn))]
    public async Task Login_IsItsClientsAlone(string way)
    {
        await using var ways = await StartAsync(LoginAsync);
        // Each client has a connection of its own.
        using var alice = ways.CreateClient(way);
        using var bob = ways.CreateClient(way);

        await LogInAsync(alice, "alice");

        Assert.Equal(Refused, await AskAsync(bob));
        Assert.Equal((HttpStatusCode.OK, "alice"), await AskAsync(alice));
        await LogInAsync(bob, "bob");
        Assert.Equal((HttpStatusCode.OK, "alice"), await AskAsync(alice));
        Assert.Equal((HttpStatusCode.OK, "bob"), await AskAsync(bob));
    }

    [Theory]
    [MemberData(nameof(EveryWay), MemberType = typeof(WaysIn))]
    public async Task Login_WithoutBeingAsked_IsItsClientsAlone(string way)
    {
        await using var ways = await StartAsync(_ => "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok");
        using var alice = ways.CreateClient(way);
        using var bob = ways.CreateClient(way);
        await AskAsync(alice, "Negotiate YIIabc");
        await AskAsync(alice);
        Assert.Equal(1, ways.Streams);

        await AskAsync(bob);

        Assert.Equal(2, ways.Streams);
    }

    [Theory]
    [MemberData(nameof(EveryWay), MemberType = typeof(WaysIn))]
    public async Task Client_ThatLeaves_TakesItsLoginAlong(string way)
    {
        var closed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var ways = await StartAsync(async stream =>
        {
            try
            {
                await LoginAsync(stream);
            }
            catch (IOException)
            {
                closed.TrySetResult();
            }
        });
        using var bob = ways.CreateClient(way);

        using (var alice = ways.CreateClient(way))
            await LogInAsync(alice, "alice");

        await closed.Task.WaitAsync(TimeSpan.FromSeconds(20), PacedClock.Shared, Cancel);
        Assert.Equal(Refused, await AskAsync(bob));
    }

    [Theory]
    [MemberData(nameof(Http1Ways), MemberType = typeof(WaysIn))]
    public async Task ServiceClosesBetweenTheSteps_LoginBeginsAnewOnAnother(string way)
    {
        var streams = 0;
        var asked = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var ways = await StartAsync(async stream =>
        {
            if (Interlocked.Increment(ref streams) > 1)
            {
                await LoginAsync(stream);
                return;
            }

            // The first refusal is the last word on this connection.
            await AnswerAsync(stream, new WindowsLogin());
            await ProxyTestServer.ReadHeadAsync(stream);
            stream.CompleteOutput();
            asked.SetResult();
        });
        using var alice = ways.CreateClient(way);
        using var bob = ways.CreateClient(way);
        Assert.Equal(Refused, await AskAsync(alice));

        await LogInAsync(alice, "alice");

        await asked.Task;
        Assert.Equal(2, ways.Streams);
        Assert.Equal((HttpStatusCode.OK, "alice"), await AskAsync(alice));
        Assert.Equal(Refused, await AskAsync(bob));
    }

    [Fact]
    public async Task Http2_RequestBesideAHandshake_LeavesItAlone()
    {
        await using var ways = await StartAsync(LoginAsync);
        using var alice = ways.CreateClient(WaysIn.Http2);
        Assert.Equal(Refused, await AskAsync(alice, WindowsLogin.Begin));

        Assert.Equal(Refused, await AskAsync(alice));

        Assert.Equal((HttpStatusCode.OK, "alice"), await AskAsync(alice, WindowsLogin.Finish("alice")));
    }

    [Theory]
    [MemberData(nameof(Http1WaysAndChoice))]
    public async Task ServiceClosesInTheMidstOfTheHandshake_ClientsConnectionClosesWithoutAnAnswer(string way, bool whenAsked)
    {
        var ended = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var ways = await StartAsync(async stream =>
        {
            await AnswerAsync(stream, new WindowsLogin());
            if (whenAsked)
                await ProxyTestServer.ReadHeadAsync(stream);
            stream.CompleteOutput();
            ended.TrySetResult();
        });
        await using var alice = await ways.ConnectAsync(way);
        await alice.SendAsync(Request(WindowsLogin.Begin));
        await alice.ReadHeadAsync();
        if (!whenAsked)
        {
            // What another client is answered afterwards comes after the end of this stream.
            await ended.Task;
            using var bob = ways.CreateClient(way);
            await AskAsync(bob);
        }

        await alice.SendAsync(Request(WindowsLogin.Finish("alice")));

        var heard = alice.Heard;
        Assert.Equal(heard, await alice.ReadToEndAsync());
    }

    [Theory]
    [MemberData(nameof(Http1Ways), MemberType = typeof(WaysIn))]
    public async Task ServiceClosesBehindTheChallenge_LastStepGoesToNoOtherConnection(string way)
    {
        await using var ways = await StartAsync(
            head => new WindowsLogin().Answer(head).Replace("\r\n\r\n", "\r\nConnection: close\r\n\r\n", StringComparison.Ordinal));
        await using var alice = await ways.ConnectAsync(way);

        await alice.SendAsync(Request(WindowsLogin.Begin) + Request(WindowsLogin.Finish("alice")));

        Assert.Single((await alice.ReadToEndAsync()).Split("HTTP/1.1 401 ")[1..]);
        Assert.Equal(1, ways.Streams);
    }

    private static string Request(string credentials) => $"GET / HTTP/1.1\r\nHost: orders.test\r\nAuthorization: {credentials}\r\n\r\n";

    private static async Task LogInAsync(HttpClient client, string user)
    {
        using var challenge = await SendAsync(client, WindowsLogin.Begin);
        Assert.Equal(HttpStatusCode.Unauthorized, challenge.StatusCode);
        Assert.StartsWith("NTLM TlRM", challenge.Headers.WwwAuthenticate.ToString(), StringComparison.Ordinal);
        Assert.Equal((HttpStatusCode.OK, user), await AskAsync(client, WindowsLogin.Finish(user)));
    }

    private static async Task<(HttpStatusCode Status, string Text)> AskAsync(HttpClient client, string? credentials = null)
    {
        using var response = await SendAsync(client, credentials);
        return (response.StatusCode, await response.Content.ReadAsStringAsync(Cancel));
    }

    private static async Task<HttpResponseMessage> SendAsync(HttpClient client, string? credentials)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, "/") { Version = client.DefaultRequestVersion, VersionPolicy = client.DefaultVersionPolicy };
        if (credentials is not null)
            request.Headers.TryAddWithoutValidation("Authorization", credentials);
        return await client.SendAsync(request, Cancel);
    }

    private static async Task AnswerAsync(TunnelStream stream, WindowsLogin login) =>
        await stream.WriteAsync(Encoding.Latin1.GetBytes(login.Answer(await ProxyTestServer.ReadHeadAsync(stream))));

    private static async Task LoginAsync(TunnelStream stream)
    {
        var login = new WindowsLogin();
        while (true)
            await AnswerAsync(stream, login);
    }
}
