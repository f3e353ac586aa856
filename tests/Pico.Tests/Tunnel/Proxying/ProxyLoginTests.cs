using System.Buffers;
using System.IO.Pipelines;
using System.Text;
using Pico.Tests.Fixtures.Tunnel;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Proxying;

namespace Pico.Tests.Tunnel.Proxying;

/// <summary>The logins of SOCKS5 and HTTP CONNECT, the whole talk, and the fields that carry its result. PICO_TEST_SEED repeats a run.</summary>
public sealed class ProxyLoginTests
{
    private const int Rounds = 300;
    private const string Connect = "CONNECT db.corp:5432 HTTP/1.1\r\n";

    private static readonly byte[] SocksRequest = [5, 1, 0, 3, 7, .. "db.corp"u8, 0x15, 0x38];

    private readonly Random _random = TestSeed.CreateRandom();

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("socks")]
    [InlineData("basic")]
    [InlineData("bearer")]
    public async Task Talk_InAnyPieces_GivesTheLoginOnce_AndLeavesWhatFollows(string form)
    {
        for (var round = 0; round < Rounds; round++)
        {
            var (user, password) = (_random.GetString("abc-019", _random.Next(256)), _random.GetString("abcXYZ019-_.:", _random.Next(1, 256)));
            var client = new Client([.. Talk(form, user, password), .. "data"u8], _random);
            List<(string, string)> logins = [];

            var request = await new ProxyClient(client).ReadRequestAsync(
                login =>
                {
                    logins.Add((login.User, login.Password));
                    return new(true);
                },
                Cancel);

            Assert.Equal(("db.corp:5432", null), (request?.Target, request?.Refusal));
            Assert.Equal((user, password), Assert.Single(logins));
            Assert.Equal(form == "socks" ? "05020100" : "", Convert.ToHexString([.. client.Received]));
            Assert.Equal("data", await new StreamReader(client.Input.AsStream()).ReadToEndAsync(Cancel));
        }
    }

    [Theory]
    [InlineData("socks")]
    [InlineData("basic")]
    [InlineData("bearer")]
    public async Task Talk_WithBytesChanged_GivesNoTargetWithoutAnAcceptedLogin_AndNeverShowsThePassword(string form)
    {
        for (var round = 0; round < 10 * Rounds; round++)
        {
            var bytes = Talk(form, "acme", "s3cret");
            for (var changes = _random.Next(3); changes > 0; changes--)
                bytes[_random.Next(bytes.Length)] = _random.Next(2) == 0 ? (byte)_random.Next(256) : _random.GetItems("\0\u0001\u0002\r\n :="u8, 1)[0];

            var request = await new ProxyClient(new Client(bytes, _random)).ReadRequestAsync(_ => new(false), Cancel);

            Assert.Null(request?.Target);
            Assert.DoesNotContain("s3cret", request?.ToString() ?? "", StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task Client_WithoutALoginWhereOneIsNeeded_IsAskedForIt()
    {
        var socks = await new ProxyClient(new Client([5, 1, 0, .. SocksRequest], _random)).ReadRequestAsync(_ => new(true), Cancel);
        var http = await new ProxyClient(new Client(Encoding.ASCII.GetBytes(Connect + "\r\n"), _random)).ReadRequestAsync(_ => new(true), Cancel);

        Assert.Equal([5, 0xFF], socks!.Refusal!.Answer);
        Assert.Matches("^HTTP/1.1 407 .*\r\nProxy-Authenticate: Basic ", Encoding.ASCII.GetString(http!.Refusal!.Answer));
    }

    [Fact]
    public async Task Client_ThatOffersOnlyAPassword_IsServedWhereNoLoginIsNeeded()
    {
        var client = new Client([5, 1, 2, 1, 1, (byte)'u', 0, .. SocksRequest], _random);

        var request = await new ProxyClient(client).ReadRequestAsync(admit: null, Cancel);

        Assert.Equal("db.corp:5432", request?.Target);
        Assert.Equal([5, 2, 1, 0], client.Received);
    }

    [Theory]
    [InlineData("Proxy-Authorization: Basic !!!\r\n")]
    [InlineData("Proxy-Authorization: Basic YWNtZQ==\r\n")] // no colon
    [InlineData("Proxy-Authorization: Digest YTpi\r\n")]
    [InlineData("Proxy-Authorization: Bearer\r\n")]
    [InlineData("Authorization: Basic YTpi\r\n")]
    [InlineData("Proxy-Authorization: Basic YTpi\r\nproxy-authorization: Basic Yzpk\r\n")]
    public void Connect_WithALoginThatIsMalformedOrAmbiguous_HasNone(string fields) =>
        Assert.True(HttpConnect.Parse(Encoding.ASCII.GetBytes($"{Connect}{fields}\r\n")) is { Target: "db.corp:5432", Login: null });

    [Fact]
    public void Connect_AfterEmptyLines_IsRead_ButNotAfterEndlessOnes()
    {
        var bytes = Encoding.ASCII.GetBytes($"\r\n\n{Connect}\r\n");

        Assert.Equal(new ProxyRequest(bytes.Length) { Target = "db.corp:5432" }, HttpConnect.Parse(bytes));
        Assert.NotNull(HttpConnect.Parse(Encoding.ASCII.GetBytes(new string('\n', HttpConnect.MaxLength)))?.Refusal);
    }

    [Theory]
    [InlineData(ProxyReply.Forbidden, 2, 403)]
    [InlineData(ProxyReply.Refused, 5, 502)]
    [InlineData(ProxyReply.Unreachable, 4, 502)]
    [InlineData(ProxyReply.Timeout, 4, 504)]
    [InlineData(ProxyReply.Limited, 1, 429)]
    [InlineData(ProxyReply.Unavailable, 1, 503)]
    public void Reply_OfAFailure_HasItsCodeInBothProtocols(ProxyReply reply, byte socks, int status)
    {
        Assert.Equal(socks, Socks5.Answer(reply)[1]);
        Assert.StartsWith($"HTTP/1.1 {status} ", Encoding.ASCII.GetString(HttpConnect.Answer(reply)), StringComparison.Ordinal);
    }

    [Fact]
    public void Open_WithTheLongestTargetAndAnySubject_CarriesTheTargetWhole_AndTheSubjectsBeginning()
    {
        var payload = new byte[MessageCodec.MaxOpen];
        for (var round = 0; round < Rounds; round++)
        {
            var open = new StreamOpen
            {
                Protocol = EndpointProtocol.Tcp,
                EndpointId = new string('e', EndpointId.MaxLength),
                ClientAddress = new(System.Net.IPAddress.IPv6Loopback, 1),
                AgentKey = 1,
                Destination = _random.GetString(round == 0 ? "ÿ" : "\0\na.:ÿ", ProxyRequest.MaxTargetLength),
                Subject = _random.GetString("a\n\"ö€", _random.Next(1, 400)),
            };

            var read = MessageCodec.ReadOpen(payload.AsSpan(0, MessageCodec.WriteOpen(payload, open, 1)), out _);

            Assert.Equal(open with { Subject = open.Subject[..read.Subject!.Length] }, read);
            Assert.True(read.Subject == open.Subject || Encoding.UTF8.GetByteCount(read.Subject) > 252);
        }
    }

    [Theory]
    [InlineData(1, EndpointReach.OneService)]
    [InlineData(2, EndpointReach.Destinations)]
    [InlineData(3, EndpointReach.Unknown)]
    public void Register_WithAReach_GivesItIfItIsKnown(byte value, EndpointReach reach) =>
        Assert.Equal(reach, MessageCodec.ReadRegister(1, [6, 0, 1, value]).Reach);

    private static byte[] Talk(string form, string user, string password) => form switch
    {
        "socks" => [5, 2, 0, 2, 1, (byte)user.Length, .. Ascii(user), (byte)password.Length, .. Ascii(password), .. SocksRequest],
        "basic" => Ascii($"{Connect}Host: db.corp\r\nproxy-authorization:  basic {Convert.ToBase64String(Ascii($"{user}:{password}"))} \r\n\r\n"),
        _ => Ascii($"{Connect}Proxy-Authorization: Bearer {password}\nX-Pico-Endpoint: {user}\n\n"),
    };

    private static byte[] Ascii(string text) => Encoding.ASCII.GetBytes(text);

    /// <summary>A client whose bytes arrive in pieces of random lengths.</summary>
    private sealed class Client(byte[] sent, Random random) : PipeEnd
    {
        public List<byte> Received { get; } = [];

        public override PipeReader Input { get; } = PipeReader.Create(new Pieces(sent, random), new(bufferSize: 64, minimumReadSize: 1));

        public override ValueTask WriteAsync(ReadOnlySequence<byte> data)
        {
            Received.AddRange(data.ToArray());
            return ValueTask.CompletedTask;
        }

        public override void CompleteOutput() => throw new NotSupportedException();

        public override void Abort(StreamError error) => throw new NotSupportedException();
    }

    private sealed class Pieces(byte[] bytes, Random random) : MemoryStream(bytes)
    {
        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
            new(Read(buffer.Span[..Math.Min(buffer.Length, random.Next(1, 40))]));
    }
}
