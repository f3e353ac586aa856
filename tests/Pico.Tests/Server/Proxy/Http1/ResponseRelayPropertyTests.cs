using System.IO.Pipelines;
using System.Text;
using Pico.Server.Observing;
using Pico.Server.Proxy.Http1;
using Pico.Server.Proxy.Wire;
using Pico.Tests.Fixtures.Proxy;
using Pico.Tests.Fixtures.Server;

namespace Pico.Tests.Server.Proxy.Http1;

/// <summary>
/// Random responses, plain, odd and broken, by the relay. Short by default; <c>PICO_FUZZ_SEQUENCES</c> sets how many and <c>PICO_TEST_SEED</c> repeats a run.
/// </summary>
public sealed class ResponseRelayPropertyTests(ITestOutputHelper output)
{
    private static readonly string[] LineEnds = ["\r\n", "\r\n", "\r\n", "\n"];
    private static readonly string[] StatusLines = ["HTTP/1.1 200 OK", "HTTP/1.1 200", "HTTP/1.0 200 O\u0001K", "HTTP/1.7  404 Not Found", "HTTP/1.1 204 No Content", "HTTP/1.1 103 Hints"];
    private static readonly string[] Fields =
    [
        "A: b", "Server : x", "X-Empty:", "Folded: a\r\n b", "Folded:\n\tb", "Control: a\0b\rc", "Connection: close", "Connection: keep-alive, a", "Upgrade: h2c", "x-pico-error: a",
        "Content-Length: 5", "Content-Length : 5", "Content-Length: 5, 5", "Content-Length: 05", "Content_Length: 5", "Transfer-Encoding: chunked", "Transfer-Encoding : Chunked",
        "Transfer-Encoding:\r\n chunked",
    ];

    private static readonly string[] Bodies = ["hello", "5\r\nhello\r\n0\r\n\r\n", "5  \nhello\n0\t\n\n", "3;a=b\r\nhel\r\n2 ;c\r\nlo\r\n00\r\nX-Sum : 1\r\n\r\n", "5\r\nhello\r\n0\r\nHost: a\nB: c\r\n d\r\n\r\n"];

    private readonly RequestObserver _observer = Observed.Nobody(PacedClock.Shared);

    [Fact]
    public void AnyResponse_InPieces_EndsAsInOnePieceAndIsPlainForTheClient()
    {
        var sequences = int.Parse(Environment.GetEnvironmentVariable("PICO_FUZZ_SEQUENCES") ?? "4000");
        var seed = TestSeed.Get();
        output.WriteLine($"PICO_FUZZ_SEQUENCES={sequences}");
        var ends = new Dictionary<RelayStep, int>();
        for (var i = 0; i < sequences; i++)
        {
            var random = new Random(seed + i);
            var response = Create(random);
            var (step, client) = Relay(response, () => response.Length, response.Length);
            ends[step] = ends.GetValueOrDefault(step) + 1;

            var inPieces = Relay(response, () => random.Next(1, 12), random.Next(1, 12));
            var what = $"{i}: {Bytes.Text(response)}";
            Assert.True(step == inPieces.Step, $"{step}, in pieces {inPieces.Step}, for {what}");
            if (step != RelayStep.Done)
                continue;
            Assert.True(client == inPieces.Client, $"{client}\nin pieces\n{inPieces.Client}\nfor {what}");
            AssertPlain(Bytes.Of(client), what);
        }

        output.WriteLine(string.Join(", ", ends.OrderBy(e => e.Key).Select(e => $"{e.Key}: {e.Value}")));
        Assert.Contains(RelayStep.Done, ends.Keys);
        Assert.Contains(RelayStep.Malformed, ends.Keys);
    }

    private static byte[] Create(Random random)
    {
        var text = new StringBuilder(Pick(random, StatusLines)).Append(Pick(random, LineEnds));
        for (var i = random.Next(5); i > 0; i--)
            text.Append(Pick(random, Fields)).Append(Pick(random, LineEnds));
        text.Append(Pick(random, LineEnds));
        if (text[9] == '1')
            text.Append("HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\n");
        var bytes = Bytes.Of(text.Append(Pick(random, Bodies)).ToString());
        if (random.Next(3) == 0)
            bytes[random.Next(bytes.Length)] = (byte)random.Next(256);
        return bytes;
    }

    private static string Pick(Random random, string[] from) => from[random.Next(from.Length)];

    /// <summary>Passes <paramref name="response"/>, after which the service closes, on as the connection does.</summary>
    private (RelayStep Step, string Client) Relay(byte[] response, Func<int> piece, int segment)
    {
        var client = new Pipe(new PipeOptions(pauseWriterThreshold: 0));
        var relay = new ResponseRelay(client.Writer, new HeaderList(), 64 * 1024, new RequestWatch(_observer));
        relay.Begin(new RequestTraits(IsHead: false, IsHttp10: false, KeepsAlive: true, IsUpgrade: false));
        var (from, end) = (0, 0);
        RelayStep step;
        do
        {
            end = Math.Min(end + piece(), response.Length);
            step = relay.Feed(Bytes.Split(response.AsMemory(from, end - from), segment), isCompleted: end == response.Length, closes: default, out var used, out _);
            from += (int)used;
        }
        while (step is RelayStep.More or RelayStep.Flush);

        client.Writer.Complete();
        var text = client.Reader.TryRead(out var read) ? Bytes.Text(read.Buffer) : "";
        return (step, text);
    }

    /// <summary>Reads what the client got by the rules for requests, which forgive nothing.</summary>
    private static void AssertPlain(ReadOnlyMemory<byte> client, string what)
    {
        while (true)
        {
            Assert.True(default(HeadScanner).Scan(new(client), 64 * 1024, out var length) == HeadStatus.Complete, what);
            var head = client.Span[..length];
            var fields = new HeaderList();
            Assert.True(fields.Parse(head, head.IndexOf((byte)'\n') + 1) == HeadStatus.Complete, what);
            Assert.True(Framing.TryGetForRequest(head, fields.Fields, isHttp10: false, out var framing), what);
            Assert.False(head[..head.IndexOf((byte)'\r')].ContainsAny(HttpChars.NotInValue), what);
            var isInterim = head[9] == '1';
            var hasNoBody = isInterim || head[9..].StartsWith("204"u8) || head[9..].StartsWith("304"u8);
            client = client[length..];
            if (isInterim)
                continue;

            var body = new BodyScanner(hasNoBody ? default : framing);
            Assert.True(body.TryTake(new(client), out var used), what);
            var endsWithTheConnection = !hasNoBody && framing.Kind == BodyKind.None && HopByHop.Options(head, fields.Fields).HasFlag(ConnectionOptions.Close);
            Assert.True(endsWithTheConnection || (body.IsComplete && used == client.Length), what);
            return;
        }
    }
}
