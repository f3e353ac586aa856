using Pico.Tests.Fixtures.Cli;

namespace Pico.Tests.Cli;

public sealed class CheckCustomersTests
{
    private const string Acme = "apiVersion: pico.dev/v1alpha1\nkind: PicoCustomer\nmetadata: {name: acme}\nspec:\n"
        + "  credentials: [{sha256: 9f2c000000000000000000000000000000000000000000000000000000000000}]\n";

    [Theory]
    [InlineData("  endpoints: [&db {name: db, port: \"5432\"}, {<<: *db, name: copy}]\n", 0, "is valid. Customers: 1, suspended: 0, endpoints: 2.")]
    [InlineData("  endpoints: [{name: db, prot: 5432}]\n", 1, "line 1, customer acme: spec.endpoints[0].prot is unknown", "acme-db would reject all clients.")]
    [InlineData("  suspended: ture\n", 1, "expected true or false", "acme would be suspended.")]
    [InlineData("---\nspec: {credentials: [\n", 2, "line ", "a server would not start")]
    public async Task File_IsJudgedAsAServerWould(string appended, int exitCode, params string[] words)
    {
        using var folder = new TempFolder();

        var (code, output, error) = await CommandLine.RunAsync("check-customers", folder.Write("customers.yaml", Acme + appended));

        Assert.All(words, expected => Assert.Contains(expected, output + error, StringComparison.Ordinal));
        Assert.Equal(exitCode, code);
    }

    [Theory]
    [InlineData("", "has no PicoCustomer")]
    [InlineData("# nobody yet\n", "has no PicoCustomer")]
    [InlineData(Acme, "The last secret of acme expired at 2001-01-31T18:00:00Z")]
    public async Task File_ThatAdmitsNobody_GetsAWarning_AndStillPasses(string text, string warning)
    {
        using var folder = new TempFolder();
        var expired = text.Replace("}]", ", expires: 2001-01-31T18:00Z}]", StringComparison.Ordinal);

        var (code, output, error) = await CommandLine.RunAsync("check-customers", folder.Write("customers.yaml", expired));

        Assert.Equal(0, code);
        Assert.Contains(warning, error, StringComparison.Ordinal);
        Assert.DoesNotContain("is valid", output, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("}, {sha256: HASH, expires: 2001-01-31T18:00Z}]")]
    [InlineData(", expires: 2099-01-31T18:00Z}, {sha256: HASH, expires: 2001-01-31T18:00Z}]")]
    [InlineData(", expires: 2001-01-31T18:00Z}]\n  suspended: true")]
    public async Task ExpiredSecret_BesideAValidOneOrOfASuspendedCustomer_GetsNoWarning(string end)
    {
        using var folder = new TempFolder();
        var text = Acme.Replace("}]", end.Replace("HASH", new string('a', 64), StringComparison.Ordinal), StringComparison.Ordinal);

        var (code, _, error) = await CommandLine.RunAsync("check-customers", folder.Write("customers.yaml", text));

        Assert.Equal((0, ""), (code, error));
    }
}
