using Pico.Server.Proxy;
using Pico.Server.Proxy.Http1;
using Pico.Tests.Fixtures.Proxy;

namespace Pico.Tests.Server.Proxy.Http1;

/// <summary>Services that authenticate the connection and not the request (NTLM, Negotiate), with the bodies and deadlines of the lean path.</summary>
public sealed class Http1AuthenticationTests
{
    [Fact]
    public async Task ServiceChallengesAndTakesNoMoreOfTheBody_LastStepGoesToNoOtherConnection()
    {
        var time = new TestClock();
        var bodyFlows = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var harness = await Http1Harness.StartAsync(
            async stream =>
            {
                await stream.WriteAsync(new WindowsLogin().Answer(await stream.ReadHeadAsync()));
                await stream.ReadAsync(1);
                bodyFlows.SetResult();
            },
            Http1Harness.WithoutExchangeTimeouts,
            time);
        var alice = harness.Connect();
        await alice.SendAsync($"POST / HTTP/1.1\r\nHost: orders.test\r\nContent-Length: 10000000\r\nAuthorization: {WindowsLogin.Begin}\r\n\r\n");
        // In one piece: the node's write of it then waits for the service for good.
        var sending = alice.SendAsync(new string('x', 10_000_000));
        Assert.StartsWith("HTTP/1.1 401 ", await alice.ReadHeadAsync(), StringComparison.Ordinal);
        await bodyFlows.Task.WaitAsync(TestContext.Current.CancellationToken);
        await harness.WhenUploadStallsAsync();
        await harness.WhenDeadlineIsSetAsync();
        harness.AssertAndPassDeadline(Http1Timeouts.LingerTicks * Heartbeat.Tick);
        await sending;

        await alice.SendAsync(Request(WindowsLogin.Finish("alice")));

        Assert.Equal("", await alice.ReadToEndAsync());
        Assert.Equal(1, harness.Streams);
    }

    [Fact]
    public async Task Login_OfAClientThatWaitsFor100_GoesOnBehindTheBody()
    {
        await using var harness = await Http1Harness.StartAsync(async stream =>
        {
            var login = new WindowsLogin();
            while (true)
            {
                await stream.WriteAsync(login.Answer(await stream.ReadHeadAsync()));
                Assert.Equal("hello", await stream.ReadAsync(5));
            }
        });
        var alice = harness.Connect();

        await alice.SendAsync(Post(WindowsLogin.Begin));
        Assert.DoesNotContain("Connection: close", await alice.ReadHeadAsync(), StringComparison.Ordinal);
        await alice.SendAsync("hello" + Post(WindowsLogin.Finish("alice")) + "hello");

        Assert.EndsWith("\r\n\r\nalice", await alice.ReadToAsync("alice"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task HandshakeLostWhileTheBodyIsAwaited_ClientsConnectionClosesSoon()
    {
        var time = new TestClock();
        var asked = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var harness = await Http1Harness.StartAsync(
            async stream =>
            {
                await stream.WriteAsync(new WindowsLogin().Answer(await stream.ReadHeadAsync()));
                await stream.ReadHeadAsync();
                asked.SetResult();
                stream.End();
            },
            Http1Harness.WithoutExchangeTimeouts,
            time);
        var alice = harness.Connect();
        await AskAsync(alice, WindowsLogin.Begin);

        await alice.SendAsync(Post(WindowsLogin.Finish("alice")));
        var end = alice.ReadToEndAsync();
        await asked.Task.WaitAsync(TestContext.Current.CancellationToken);
        await harness.WhenDeadlineIsSetAsync();
        harness.AssertAndPassDeadline(Http1Timeouts.LingerTicks * Heartbeat.Tick);

        Assert.Equal("", await end);
    }

    [Fact]
    public async Task LastStep_ThatTheServiceDoesNotAnswerInTime_Is504()
    {
        var time = new TestClock();
        var options = new ProxyOptions();
        var asked = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var harness = await Http1Harness.StartAsync(stream => ChallengeAsync(stream, asked), options, time);
        var alice = harness.Connect();
        await AskAsync(alice, WindowsLogin.Begin);

        await alice.SendAsync(Request(WindowsLogin.Finish("alice")));
        await asked.Task.WaitAsync(TimeSpan.FromSeconds(20), PacedClock.Shared);
        time.Advance(options.ResponseHeadTimeout + (2 * Heartbeat.Tick));

        Assert.StartsWith("HTTP/1.1 504 ", await alice.ReadHeadAsync(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task LastStep_WhoseBodyIsTooLarge_Is413()
    {
        var options = new ProxyOptions();
        options.Limits.RequestBodySize = 10;
        var asked = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var harness = await Http1Harness.StartAsync(stream => ChallengeAsync(stream, asked), options);
        var alice = harness.Connect();
        await AskAsync(alice, WindowsLogin.Begin);

        await alice.SendAsync($"POST / HTTP/1.1\r\nHost: orders.test\r\nTransfer-Encoding: chunked\r\nAuthorization: {WindowsLogin.Finish("alice")}\r\n\r\n");
        await asked.Task;
        await alice.SendAsync("8\r\nnot much\r\n8\r\nyet more\r\n0\r\n\r\n");

        Assert.StartsWith("HTTP/1.1 413 ", await alice.ReadHeadAsync(), StringComparison.Ordinal);
    }

    private static string Post(string credentials) =>
        $"POST / HTTP/1.1\r\nHost: orders.test\r\nExpect: 100-continue\r\nContent-Length: 5\r\nAuthorization: {credentials}\r\n\r\n";

    private static string Request(string? credentials) =>
        $"GET / HTTP/1.1\r\nHost: orders.test\r\n{(credentials is null ? "" : $"Authorization: {credentials}\r\n")}\r\n";

    private static async Task<string> AskAsync(MemoryConnection client, string? credentials = null)
    {
        await client.SendAsync(Request(credentials));
        var head = await client.ReadHeadAsync();
        var length = head.Split("Content-Length: ")[1].Split('\r')[0];
        return head + await client.ReadAsync(int.Parse(length));
    }

    /// <summary>Begins the login, and says nothing more when <paramref name="asked"/> to finish it.</summary>
    private static async Task ChallengeAsync(ServiceStream stream, TaskCompletionSource asked)
    {
        await stream.WriteAsync(new WindowsLogin().Answer(await stream.ReadHeadAsync()));
        await stream.ReadHeadAsync();
        asked.SetResult();
        await stream.ReadToEndAsync();
    }
}
