using System.Net;
using System.Text;
using Pico.Core.Addresses;
using Pico.Tunnel.Proxying;

namespace Pico.Tests.Tunnel.Proxying;

/// <summary>What holds for all messages of SOCKS5 and HTTP CONNECT. PICO_TEST_SEED repeats a run.</summary>
public sealed class ProxyParserTests
{
    private const int Rounds = 1000;

    private readonly Random _random = TestSeed.CreateRandom();

    private delegate ProxyRequest? Parser(ReadOnlySpan<byte> bytes);

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Request_CutAnywhereOrFollowedByData_GivesItsDestinationOnlyWhenWhole(bool isSocks)
    {
        Parser parse = isSocks ? Socks5.ParseRequest : HttpConnect.Parse;
        for (var round = 0; round < Rounds; round++)
        {
            var (message, destination) = Request(isSocks);

            for (var length = 0; length < message.Length; length++)
                Assert.Null(parse(message.AsSpan(0, length)));
            var request = parse([.. message, .. Bytes(_random.Next(20))]);
            Assert.Equal((message.Length, destination), (request?.Length, Destination.Parse(request?.Target ?? "")?.ToString()));
        }
    }

    [Fact]
    public void Greeting_WithAnyMethods_GoesOnWithoutALoginOrElseWithAPassword()
    {
        for (var round = 0; round < Rounds; round++)
        {
            var methods = Bytes(_random.Next(256));
            byte[] greeting = [5, (byte)methods.Length, .. methods];

            Assert.Null(Socks5.ParseGreeting(greeting.AsSpan(0, _random.Next(greeting.Length))));
            var parsed = Socks5.ParseGreeting([.. greeting, .. Bytes(3)])!;
            if (methods.Contains((byte)0))
                Assert.Equal(new ProxyRequest(greeting.Length), parsed);
            else if (methods.Contains((byte)2))
                Assert.Equal(new ProxyRequest(greeting.Length) { IsLoginNext = true }, parsed);
            else
                Assert.Equal([5, 0xFF], parsed.Refusal!.Answer);
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Request_WithBytesChanged_IsRefusedOrHasADestinationOfOneSpelling(bool isSocks)
    {
        Parser parse = isSocks ? Socks5.ParseRequest : HttpConnect.Parse;
        for (var round = 0; round < 10 * Rounds; round++)
        {
            var (message, _) = Request(isSocks);
            for (var changes = _random.Next(1, 4); changes > 0; changes--)
                message[_random.Next(message.Length)] = _random.Next(2) == 0 ? (byte)_random.Next(256) : _random.GetItems("\0\r\n :.[]%0x"u8, 1)[0];

            if (parse(message) is not { } request)
                continue;
            Assert.InRange(request.Length, 0, message.Length);
            Assert.NotEqual(request.Target is null, request.Refusal is null);
            if (Destination.Parse(request.Target ?? "") is not { } destination)
                continue;
            var host = destination.IsAbsolute ? $"{destination.Name}." : destination.Name ?? destination.Address!.ToString();
            Assert.Equal(destination, Destination.Parse(host, destination.Port));
            Assert.False(IPAddress.TryParse(destination.Name, out _), destination.Name);
            Assert.Matches("^[a-z0-9_.-]*$", destination.Name ?? "");
        }
    }

    [Fact]
    public void Bytes_OfAnyKind_GetAVerdictWithinTheBound()
    {
        for (var round = 0; round < Rounds; round++)
        {
            var noise = Bytes(HttpConnect.MaxLength);

            Assert.NotNull(Socks5.ParseGreeting([5, .. noise]));
            Assert.NotNull(Socks5.ParseLogin([1, .. noise]));
            Assert.NotNull(Socks5.ParseRequest([5, 1, 0, (byte)_random.Next(6), .. noise]));
            Assert.NotNull(HttpConnect.Parse([.. "CONNECT "u8, .. noise]));
        }
    }

    [Theory]
    [InlineData("GET http://wiki.corp/ HTTP/1.1\r\n", "405")]
    [InlineData("\u0016\u0003\u0001", "405")]
    [InlineData("CONNECT wiki.corp HTTP/1.1\r\n\r\n", "400")]
    [InlineData("CONNECT wiki.corp:65536 HTTP/1.1\r\n\r\n", "400")]
    [InlineData("CONNECT wiki.corp:+80 HTTP/1.1\r\n\r\n", "400")]
    [InlineData("CONNECT wiki.corp:80 HTTP/2\r\n\r\n", "400")]
    public void Http_ThatIsNoConnect_IsRefused(string request, string status) =>
        Assert.StartsWith(
            $"HTTP/1.1 {status} ", Encoding.ASCII.GetString(HttpConnect.Parse(Encoding.Latin1.GetBytes(request))!.Refusal!.Answer), StringComparison.Ordinal);

    [Theory]
    [InlineData(2, 1, 7)] // BIND
    [InlineData(3, 1, 7)] // UDP
    [InlineData(1, 2, 8)]
    public void Socks_WithAnotherCommandOrAddressType_GetsThatReply(byte command, byte type, byte reply) =>
        Assert.Equal(reply, Socks5.ParseRequest([5, command, 0, type, 10, 2, 0, 7, 0, 80])!.Refusal!.Answer[1]);

    private (byte[] Message, string Destination) Request(bool isSocks)
    {
        var port = _random.Next(1, 65536);
        var name = string.Join('.', Enumerable.Range(0, _random.Next(1, 4)).Select(_ => "h" + _random.GetString("abcXYZ019-_", _random.Next(12))));
        var address = _random.Next(3) switch { 0 => new IPAddress(Bytes(4)), 1 => new IPAddress([0xFD, .. Bytes(15)]), _ => null };
        var target = address is null ? $"{name}:{port}" : new IPEndPoint(address, port).ToString();
        byte[] host = address?.GetAddressBytes() is { } bytes
            ? [(byte)(bytes.Length == 4 ? 1 : 4), .. bytes]
            : [3, (byte)name.Length, .. Encoding.ASCII.GetBytes(name)];
        var end = _random.Next(2) == 0 ? "\r\n" : "\n";
        var fields = string.Concat(Enumerable.Repeat($"Host: other.example{end}", _random.Next(3)));
        byte[] message = isSocks
            ? [5, 1, 0, .. host, (byte)(port >> 8), (byte)port]
            : Encoding.ASCII.GetBytes($"CONNECT {target} HTTP/1.{_random.Next(2)}{end}{fields}{end}");
        return (message, target.ToLowerInvariant());
    }

    private byte[] Bytes(int count)
    {
        var bytes = new byte[count];
        _random.NextBytes(bytes);
        return bytes;
    }
}
