using System.Buffers;
using System.IO.Pipelines;
using System.Runtime.CompilerServices;
using Pico.Server.Observing;
using Pico.Server.Proxy;
using Pico.Tests.Fixtures.Auth;
using Pico.Tests.Fixtures.Proxy;
using Pico.Tests.Fixtures.Server;

namespace Pico.Tests.Server.Proxy.Http1;

/// <summary>What a request costs in allocations on a kept connection over a kept stream, both ends of the tunnel included.</summary>
[Slow]
[Collection(nameof(Alone))]
public sealed class Http1AllocationTests(ITestOutputHelper output)
{
    private const string Header = "x-pico-endpoint: orders\r\n";
    private const string Private = "Cache-Control: private\r\n";

    private static readonly byte[] Get = Fixtures.Proxy.Bytes.Of("GET /a/b?c=d HTTP/1.1\r\nHost: orders.test\r\nUser-Agent: test\r\nAccept: */*\r\nAccept-Encoding: gzip\r\nCookie: a=b\r\n\r\n");
    private static readonly byte[] Post = Fixtures.Proxy.Bytes.Of("POST /a HTTP/1.1\r\nHost: orders.test\r\nContent-Length: 10\r\n\r\n0123456789");
    private static readonly byte[] Ok = Fixtures.Proxy.Bytes.Of("HTTP/1.1 200 OK\r\nServer: test\r\nDate: x\r\nContent-Type: text/plain\r\nContent-Length: 10\r\nConnection: keep-alive\r\n\r\n0123456789");
    private static readonly byte[] Chunked = Fixtures.Proxy.Bytes.Of("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\na\r\n0123456789\r\n0\r\n\r\n");

    [Fact]
    public Task Get_AnsweredWithALength_AllocatesNothing() => AssertNothingAllocated(Get, Ok);

    [Fact]
    public Task Get_AnsweredInChunks_AllocatesNothing() => AssertNothingAllocated(Get, Chunked);

    [Fact]
    public Task Post_WithASmallBody_AllocatesNothing() => AssertNothingAllocated(Post, Ok);

    [Fact]
    public Task Get_WithEveryLimitOn_AllocatesNothing() => AssertNothingAllocated(
        Get, Ok, new ProxyOptions { Limits = { RequestsPerEndpoint = 10, RequestsPerClient = 10, RatePerEndpoint = 1_000_000, RatePerClient = 1_000_000 } });

    [Fact]
    public Task Get_WithATokenThatWasVerified_AllocatesNothing()
    {
        var options = new ProxyOptions();
        options.Auth.PublicKey = TokenMint.PublicKeys;
        var authorization = $"Authorization: Bearer {TokenMint.Create("RS256", PacedClock.Shared.GetUtcNow(), new { endpoints = new[] { "a", "orders", "team-*" } })}\r\n";
        var request = Fixtures.Proxy.Bytes.Of($"GET /a/b?c=d HTTP/1.1\r\nHost: orders.test\r\n{authorization}Accept: */*\r\n\r\n");
        return AssertNothingAllocated(request, Ok, options, hidden: authorization.Length, added: Private.Length);
    }

    [Theory]
    [InlineData("ES256", false, true)]
    [InlineData("ES256", true, true)]
    [InlineData("HS256", false, false)]
    public Task Get_AtAnOpenEndpoint_WithPicosTokenOrAForeignOne_AllocatesNothing(string algorithm, bool isPassword, bool isHidden)
    {
        var options = new ProxyOptions { Auth = { PublicKey = TokenMint.Es256Key }, OpenEndpoints = ["orders"] };
        var token = TokenMint.Create(algorithm, PacedClock.Shared.GetUtcNow());
        var value = isPassword ? $"Basic {Convert.ToBase64String(Fixtures.Proxy.Bytes.Of($"ann:{token}"))}" : $"Bearer {token}";
        var authorization = $"Authorization: {value}\r\n";
        var request = Fixtures.Proxy.Bytes.Of($"GET / HTTP/1.1\r\nHost: orders.test\r\n{authorization}\r\n");
        return AssertNothingAllocated(request, Ok, options, hidden: isHidden ? authorization.Length : 0);
    }

    [Fact]
    public Task Header_AtAHostThatNamesNoEndpoint_AllocatesNothing() => AssertNothingAllocated(
        Fixtures.Proxy.Bytes.Of($"GET / HTTP/1.1\r\nHost: orders.corp\r\n{Header}\r\n"), Ok,
        hidden: Header.Length, added: "Vary: x-pico-endpoint\r\n".Length);

    [Theory]
    [InlineData("", "Vary: x-pico-endpoint, x-pico-authorization\r\n")]
    [InlineData("Vary: Origin\r\n", ", x-pico-endpoint, x-pico-authorization")]
    public Task Get_WithPicosHeaders_AllocatesNothing(string vary, string added)
    {
        var options = new ProxyOptions { Auth = { PublicKey = TokenMint.PublicKeys } };
        var token = $"x-pico-authorization: Bearer {TokenMint.Create("RS256", PacedClock.Shared.GetUtcNow())}\r\n";
        var request = Fixtures.Proxy.Bytes.Of($"GET / HTTP/1.1\r\nHost: orders.test\r\n{Header}{token}\r\n");
        var response = Fixtures.Proxy.Bytes.Of($"HTTP/1.1 200 OK\r\n{vary}Content-Length: 2\r\n\r\nok");
        return AssertNothingAllocated(request, response, options, hidden: Header.Length + token.Length, added: added.Length + Private.Length);
    }

    [Fact]
    public Task Get_ThatHasPassedAProxy_AllocatesNothing()
    {
        const string Dropped = "Forwarded: for=10.0.0.1;proto=https\r\nX-Forwarded-Proto: https\r\n";
        const string Counted = "CDN-Loop: pico;endpoint=orders\r\n";
        return AssertNothingAllocated(Fixtures.Proxy.Bytes.Of($"GET / HTTP/1.1\r\nHost: orders.test\r\n{Dropped}{Counted}\r\n"), Ok, hidden: Dropped.Length - Counted.Length);
    }

    [Fact]
    public async Task Get_WithTheAccessLogOn_AllocatesNothing()
    {
        using var observed = Observed.Create(o => o.RequestHeaders = ["accept"]);
        await AssertNothingAllocated(Get, Ok, observer: observed.Observer);
    }

    private async Task AssertNothingAllocated(
        byte[] request, byte[] response, ProxyOptions? options = null, int hidden = 0, RequestObserver? observer = null, int added = 0)
    {
        var requestLength = 0;
        await using var harness = await Http1Harness.StartRawAsync(async stream =>
        {
            while (await TakeAsync(stream.Input, requestLength))
                await stream.WriteAsync(response);
        }, options, observer: observer);
        // What the service gets is longer by the trail of proxies and shorter by what is for Pico, so its length is counted first.
        requestLength = request.Length - hidden + Http1RelayTests.Trail("orders.test").Length;
        var client = harness.Connect();
        var expected = response.Length + added - (response == Ok ? "Connection: keep-alive\r\n".Length : 0);

        await Allocations.AssertNoneAsync(n => RunAsync(client, request, expected, n), output);

        Assert.Equal(1, harness.Streams);
    }

    private static async Task RunAsync(MemoryConnection client, byte[] request, int expected, int count)
    {
        for (var i = 0; i < count; i++)
        {
            client.ClientOutput.Write(request);
            await client.ClientOutput.FlushAsync();
            await TakeAsync(client.ClientInput, expected);
        }
    }

    // Pooled, so that only what is under test is counted.
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    private static async ValueTask<bool> TakeAsync(PipeReader reader, int length)
    {
        while (length > 0)
        {
            var read = await reader.ReadAsync();
            if (read.IsCompleted && read.Buffer.IsEmpty)
                return false;
            var part = read.Buffer.Slice(0, Math.Min(length, read.Buffer.Length));
            length -= (int)part.Length;
            reader.AdvanceTo(part.End);
        }

        return true;
    }
}
