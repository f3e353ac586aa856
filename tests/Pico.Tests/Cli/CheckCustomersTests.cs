using Pico.Tests.Server;

namespace Pico.Tests.Cli;

public sealed class CheckCustomersTests
{
    private const string Acme = "apiVersion: pico.dev/v1alpha1\nkind: PicoCustomer\nmetadata: {name: acme}\nspec:\n"
        + "  credentials: [{sha256: 9f2c000000000000000000000000000000000000000000000000000000000000}]\n";

    [Theory]
    [InlineData("  endpoints: [&db {name: db, port: \"5432\"}, {<<: *db, name: copy}]\n", 0, "is right. Customers: 1, suspended: 0, endpoints: 2.")]
    [InlineData("  endpoints: [{name: db, prot: 5432}]\n", 1, "line 1, customer acme: spec.endpoints[0].prot is unknown", "acme-db would admit no client.")]
    [InlineData("  suspended: ture\n", 1, "give true or false", "acme would be suspended.")]
    [InlineData("---\nspec: {credentials: [\n", 2, "line ", "a server does not start")]
    public async Task File_IsJudgedAsAServerWould(string appended, int exitCode, params string[] words)
    {
        using var folder = new TestFolder();

        var (code, output, error) = await CommandLine.RunAsync("check-customers", folder.Write("customers.yaml", Acme + appended));

        Assert.All(words, expected => Assert.Contains(expected, output + error, StringComparison.Ordinal));
        Assert.Equal(exitCode, code);
    }
}
