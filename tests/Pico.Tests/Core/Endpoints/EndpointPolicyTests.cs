using System.Net;
using Pico.Agent.Endpoints;
using Pico.Core.Endpoints;

namespace Pico.Tests.Core.Endpoints;

public sealed class EndpointPolicyTests
{
    [Theory]
    [InlineData("5173?host=local", "host=localhost:5173&origin=http://localhost:5173")]
    [InlineData("https://[::1]:443?host=LOCAL", "host=[::1]&origin=https://[::1]")]
    [InlineData("80?host=intranet&origin=local", "host=intranet&origin=http://localhost")]
    [InlineData("80?origin=HTTPS://Shop.test/", "origin=https://shop.test")]
    [InlineData("80?session=Cookie:Route&idle-timeout=90m&response-timeout=0s", "session=cookie:Route&response-timeout=0&idle-timeout=1h30m")]
    [InlineData("80?access=10.0.0.1&access=Token%2C%20fd00::/8", "access=token+10.0.0.1/32+fd00::/8")]
    public void Spec_GivesTheNodesOneForm(string address, string expected)
    {
        var spec = Assert.Single(EndpointSpecParser.Parse([$"web/{address}"], []));

        Assert.Equal(expected, spec.PolicyForNodes.ToString());
        Assert.Equal(spec, Assert.Single(EndpointSpecParser.Parse([spec.ToString()], [])));
    }

    [Theory]
    [InlineData("80?host=a%0D%0AX:%20y", "expected 'local' or a host")]
    [InlineData("80?host=http://localhost", "expected 'local' or a host")]
    [InlineData("80?host=", "expected 'local' or a host")]
    [InlineData("80?origin=localhost:3000", "a scheme and host")]
    [InlineData("80?session=header", "header:NAME")]
    [InlineData("80?session=header:Content-Length", "defined by the service")]
    [InlineData("80?max-streams=0", "a number from 1")]
    [InlineData("80?access=", "joined by '+'")]
    [InlineData("80?access=tokens", "joined by '+'")]
    [InlineData("80?access=open+token", "joined by '+'")]
    [InlineData("80?access=10.1", "joined by '+'")]
    [InlineData("80?access=010.0.0.0/8", "joined by '+'")]
    [InlineData("tcp://db:1?session=cookie", "cookie or header applies only to HTTP services")]
    public void Spec_ThatIsWrong_SaysWhatWouldBeRight(string address, string expected)
    {
        List<string> errors = [];

        Assert.Empty(EndpointSpecParser.Parse([$"web/{address}"], errors));
        Assert.Contains(expected, Assert.Single(errors), StringComparison.Ordinal);
    }

    [Fact]
    public void Text_Mutated_IsRefusedOrReadBackAsItself()
    {
        const string Letters = "&=+:/[].%,- \r\n\0é019afmsh";
        var random = TestSeed.CreateRandom();
        for (var i = 0; i < 10_000; i++)
        {
            var text = "host=a.test:81&origin=https://[::1]:82&session=header:x-id&idle-timeout=1h5m&max-streams=9&access=basic+preflight+10.0.0.0/8+fd00::1";
            for (var changes = random.Next(1, 4); changes > 0; changes--)
            {
                var at = random.Next(text.Length);
                text = text.Remove(at, random.Next(2)).Insert(at, new string(Letters[random.Next(Letters.Length)], random.Next(2)));
            }

            if (!EndpointPolicy.TryParse(text, out var policy, out _))
                continue;
            Assert.Matches(@"^[!-~]*\z", policy.ToString());
            Assert.True(EndpointPolicy.TryParse(policy.ToString(), out var again, out _) && again == policy, text);
        }
    }

    [Fact]
    public void Rules_Together_AdmitExactlyThoseWhomBothAdmit()
    {
        var random = TestSeed.CreateRandom();
        for (var i = 0; i < 2000; i++)
        {
            var (a, b, client) = (Rule(), Rule(), new IPAddress([10, 0, 0, (byte)random.Next(256)]));
            Assert.Equal(a.Admits(client) && b.Admits(client), a.And(b).Admits(client.MapToIPv6()));
            Assert.Equal(a.And(b), b.And(a));
        }

        AccessRule Rule() => random.Next(5) == 0 ? AccessRule.OfPort : new() { Networks = [.. Enumerable.Range(0, random.Next(4)).Select(_ => Network(random.Next(4, 9)))] };

        IPNetwork Network(int bits) => new(new IPAddress([10, 0, 0, (byte)(random.Next(256) >> bits << bits)]), 32 - bits);
    }
}
