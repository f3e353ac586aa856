using Pico.Tests.Fixtures.Server;
using Pico.Tunnel.Protocol;

namespace Pico.Tests.Tunnel.Protocol;

/// <summary>The payload of RENEW.</summary>
public sealed class RenewalCodecTests
{
    [Fact]
    public void Renewal_IsReadAsWritten_AndDamageIsAtWorstAProtocolViolation()
    {
        var random = TestSeed.CreateRandom();
        for (var round = 0; round < 2000; round++)
        {
            var written = new Renewal(random.GetHexString(random.Next(40)))
            {
                IsDry = random.Next(2) == 0,
                CertificateStart = random.Next(2) == 0 ? null : DateTimeOffset.FromUnixTimeSeconds(random.Next()),
                CertificateEnd = random.Next(2) == 0 ? null : DateTimeOffset.FromUnixTimeSeconds(random.Next()),
            };
            var payload = RenewalCodec.Write(written)!;
            var read = RenewalCodec.Read(payload);
            Assert.Equal((written.Token, written.IsDry, written.CertificateEnd), (read.Token, read.IsDry, read.CertificateEnd));
            Assert.Equal(written.CertificateStart, read.CertificateStart);

            payload[random.Next(payload.Length)] = (byte)random.Next(256);
            var failure = Record.Exception(() => RenewalCodec.Read(payload.AsSpan(0, payload.Length - random.Next(2))));
            Assert.True(failure is null or ProtocolViolationException, $"{failure}");
        }
    }

    [Fact(Timeout = 120_000)]
    public async Task Token_TooLargeForAFrame_IsNotSent_ButTheLargestIs()
    {
        await using var server = await TestServer.StartAsync();
        await using var agent = await TestAgent.ConnectAsync(server);
        var largest = new string('a', RenewalCodec.MaxToken);

        Assert.Contains("longer than", await agent.Tunnel.Renewals.AskAsync(new(largest + "a")), StringComparison.Ordinal);
        var answer = agent.Tunnel.Renewals.AskAsync(
            new(largest) { IsDry = true, CertificateStart = DateTimeOffset.UnixEpoch, CertificateEnd = DateTimeOffset.UnixEpoch });
        Assert.Null(await answer.WaitAsync(TestContext.Current.CancellationToken));
    }
}
