using System.Buffers;
using System.Text;
using System.Text.Json;
using Pico.Agent.Endpoints;
using Pico.AgentCommands.Endpoints;
using Pico.Core.Files;
using Pico.Server.Observing.AccessLogs;
using Pico.Server.Proxy.Connections.ProxyProtocol;
using Pico.Server.Tcp.Sni;
using Pico.Tests.Server.Tcp.Sni;

namespace Pico.Tests.Configuration.UserInput;

/// <summary>Pico's own parsers take mutated inputs without a crash, a hang or much memory. PICO_TEST_MUTATIONS and PICO_TEST_SEED make a longer or another run.</summary>
public sealed class MutationTests(ITestOutputHelper output)
{
    private const int MostBytesPerInput = 4 * 1024 * 1024;

    private static ReadOnlySpan<byte> Marks => "/?&=%,:[]{}-#*!|>'\"\\ \t\r\n\0.09"u8;

    [Fact]
    public Task EndpointSpecs_ThatAreTaken_AreReadTheSameOnceWritten() => RunAsync(
        ["a/4000,db/tcp://[::1]:5432"u8.ToArray(), "b/https://h:1?ca=%2C.pem&health=/r&health-interval=1h30m"u8.ToArray(), "c/1?host=local&session=cookie&access=10.0.0.0/8&idle-timeout=1.5m"u8.ToArray()],
        input =>
        {
            foreach (var spec in EndpointSpecParser.Parse([InputFile.Decode(input)], []))
                Assert.Equal(spec.ToString(), Assert.Single(EndpointSpecParser.Parse([spec.ToString()], [])).ToString());
        });

    [Fact]
    public Task EndpointsFiles_AreReadOrRefused() => RunAsync(
        ["endpoints:\n- a/1\n- id: b\n  address: \"h:\\x32\"\n  health: tcp\n"u8.ToArray(), "endpoints: [{id: a, address: 1, selector: {matchExpressions: [{key: a, operator: In, values: [b]}]}}]"u8.ToArray()],
        input => EndpointFileParser.Parse(new StringReader(InputFile.Decode(input)), "f", []));

    [Fact]
    public Task ProxyHeaders_AreReadOrRefused() => RunAsync(
        ["PROXY TCP4 192.0.2.1 192.0.2.2 1 2\r\n"u8.ToArray(), "PROXY TCP6 ::1 ::2 1 2\r\n"u8.ToArray(), [.. "\r\n\r\n\0\r\nQUIT\n"u8, 0x21, 0x11, 0, 15, .. new byte[12], 4, 0, 0]],
        input => ProxyHeaderParser.Parse(new ReadOnlySequence<byte>(input), out _, out _));

    [Fact]
    public Task ClientHellos_AreReadOrRefused() => RunAsync(
        [ClientHelloTests.Hello(ClientHelloTests.ServerName("db.example.com")), ClientHelloTests.Records(ClientHelloTests.Hello(ClientHelloTests.ServerName("db")), 20)],
        input => ClientHello.Read(new ReadOnlySequence<byte>(input), new byte[255], out _, out _));

    [Theory]
    [InlineData(AccessLogFormat.Json)]
    [InlineData(AccessLogFormat.Text)]
    public async Task AccessLog_HasOneLineForAnyRequest(AccessLogFormat format)
    {
        using var line = AccessLine.Create(new() { Format = format }, "node", 1000);
        var (entry, written) = (new AccessEntry(), new ArrayBufferWriter<byte>());
        await RunAsync(["/orders/ü?token=a&b=%20"u8.ToArray()], input =>
        {
            entry.Clear();
            written.ResetWrittenCount();
            entry.Target = entry.Host = entry.UserAgent = entry.RequestId = entry.Keep(input);
            line.Write(written, entry);
            Assert.Equal(written.WrittenCount - 1, written.WrittenSpan.IndexOf((byte)'\n'));
            if (format == AccessLogFormat.Json)
                JsonDocument.Parse(written.WrittenMemory).Dispose();
        });
    }

    [Fact]
    public Task Credentials_AreReadOrRefused() => RunAsync(
        [Encoding.ASCII.GetBytes(new PemBlock("PUBLIC KEY", 1, new byte[20]).ToPem()), [0x30, 8, 0x30, 2, 5, 0, 3, 2, 0, 0]],
        input =>
        {
            _ = CredentialKind.Of(input);
            Assert.True(Record.Exception(() => PemBlock.ReadAll(InputFile.Decode(input))) is null or FormatException);
        });

    private Task RunAsync(byte[][] samples, Action<byte[]> parse) => Task.Run(() =>
    {
        var seed = TestSeed.Get(byDefault: 22);
        var count = Setting("PICO_TEST_MUTATIONS", 3000);
        output.WriteLine($"{count} inputs");
        var random = new Random(seed);
        for (var i = 1; i <= count; i++)
        {
            var input = Mutate(samples[i % samples.Length], random);
            var before = GC.GetAllocatedBytesForCurrentThread();
            var failure = Record.Exception(() => parse(input));
            var allocated = GC.GetAllocatedBytesForCurrentThread() - before;
            if (failure is not null || allocated > MostBytesPerInput)
                Assert.Fail($"seed {seed}, input {Convert.ToHexString(input)}, {allocated} bytes allocated: {failure}");
            if (i % 250_000 == 0)
                output.WriteLine($"after {i}: {GC.GetTotalMemory(forceFullCollection: true) / 1024} KiB in use");
        }
    }).WaitAsync(TimeSpan.FromMinutes(10), PacedClock.Shared);

    private static byte[] Mutate(byte[] sample, Random random)
    {
        var bytes = sample;
        for (var left = random.Next(1, 5); left > 0 && bytes.Length > 0; left--)
        {
            var at = random.Next(bytes.Length);
            var end = Math.Min(bytes.Length, at + random.Next(1, 12));
            bytes = random.Next(8) switch
            {
                0 => bytes[..at],
                1 => [.. bytes[..at], .. bytes[end..]],
                2 => [.. bytes[..end], .. bytes[at..]],
                3 or 4 => [.. bytes[..at], Marks[random.Next(Marks.Length)], .. bytes[at..]],
                5 => [.. bytes[..at], (byte)random.Next(256), .. bytes[(at + 1)..]],
                _ => [.. bytes[..at], (byte)(bytes[at] ^ (1 << random.Next(7))), .. bytes[(at + 1)..]],
            };
        }

        return bytes;
    }

    private static int Setting(string variable, int usual) => int.TryParse(Environment.GetEnvironmentVariable(variable), out var value) ? value : usual;
}
