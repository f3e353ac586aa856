using Pico.Core.Customers;
using Pico.Server.Auth;
using Pico.Server.Auth.Revocation;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Auth;
using Pico.Tests.Fixtures.Cli;
using Pico.Tests.Fixtures.Server;

namespace Pico.Tests.Server.Auth.Revocation;

/// <summary>The revoked list takes what people have at hand, and says when a line can revoke nothing.</summary>
public sealed class RevokedLineTests
{
    private static readonly string Secret = CustomerSecret.Prefix + new string('7', CustomerSecret.Digits);
    private static readonly string Hash = CustomerSecret.Hash(Secret);

    [Theory]
    [InlineData("HASH")]
    [InlineData("UPPER")]
    [InlineData("SHORT")]
    [InlineData("sha256:HASH")]
    [InlineData("sha256:SHORT")]
    [InlineData("SHA256: SHORT")]
    [InlineData("sha256: HASH")]
    [InlineData("- sha256: \"HASH\"")]
    [InlineData("credentials: [{sha256: HASH}]")]
    [InlineData("HASH  -")]
    [InlineData("HASH *acme.secret")]
    [InlineData("SHA2-256(stdin)= HASH")]
    [InlineData("SECRET")]
    [InlineData("token: SECRET")]
    public void Line_WithAHashInAnyPrintedForm_RevokesTheSecret(string form)
    {
        var line = RevokedLine.Read(Fill(form));

        Assert.Contains(CustomerSecret.Fingerprint(Hash), line.Names);
        Assert.Null(line.Doubt);
    }

    [Theory]
    [InlineData("text")]
    [InlineData("json")]
    public async Task Lines_OfTokenInspect_RevokeWhatTheyName(string format)
    {
        var jwt = TokenMint.Create("ES256", PacedClock.Shared.GetUtcNow());

        var (ofSecret, ofJwt) = (await NamesAsync(Secret), await NamesAsync(jwt));

        Assert.Equal(2, ofSecret.Count(name => name == CustomerSecret.Fingerprint(Hash)));
        Assert.Contains(VerifiedToken.FingerprintOf(jwt.Split('.')[0], jwt.Split('.')[1]), ofJwt);
        Assert.Contains("tests", ofJwt);

        async Task<string[]> NamesAsync(string token) =>
            [.. (await CommandLine.RunAsync("token", "inspect", token, "--output", format)).Out.Split('\n').SelectMany(line => RevokedLine.Read(line.Trim()).Names)];
    }

    [Fact(Timeout = 120_000)]
    public async Task List_WarnsOnceOfEachLineThatRevokesNothing_AndRepeatsNoSecret()
    {
        using var log = new RecordingLogger();
        var customers = new TestCustomers();
        var options = new TokenAuthOptions { CustomerSource = customers };
        options.RevokedFeed.Set($"ann@example.com\nsha256:{Hash[..15]}\n{Hash[..63]}\n{Secret[..^1]}\nacme\n{Guid.NewGuid():N}\n{Hash}  acme.token\n");
        await using var gate = TestParts.Gate(options, "upstream.auth", PacedClock.Shared, log);
        await gate.StartAsync(TestContext.Current.CancellationToken);

        customers.Add("acme", "{name: db}");
        customers.Add("globex", "{name: db}");

        var warnings = log.Messages.Select(logged => logged.Message).Where(message => message.Contains("might not match the intended token", StringComparison.Ordinal)).ToArray();
        Assert.Equal(["2", "3", "4", "7", "5"], warnings.Select(warning => warning.Split(' ')[2]));
        Assert.Contains("acme is a customer's name", warnings[^1], StringComparison.Ordinal);
        Assert.DoesNotContain("7777", string.Concat(warnings), StringComparison.Ordinal);
    }

    private static string Fill(string form) =>
        new[] { ("HASH", Hash), ("UPPER", Hash.ToUpperInvariant()), ("SHORT", Hash[..16]), ("SECRET", Secret) }
            .Aggregate(form, (text, word) => text.Replace(word.Item1, word.Item2, StringComparison.Ordinal));
}
