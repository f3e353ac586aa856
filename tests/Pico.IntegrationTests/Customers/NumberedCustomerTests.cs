using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Customers;

/// <summary>A customer's name may begin with a digit in a customers file, but a Service's name may not.</summary>
public sealed class NumberedCustomerTests
{
    [Theory]
    [InlineData(">> customers.yaml", true)]
    [InlineData("| cat > customers.yaml", false)]
    public async Task Invitation_IsWrittenForACustomersFile_AndRefusedForAPipe(string redirection, bool isWritten)
    {
        using var folder = new TempFolder();
        var script = $"set -o pipefail; \"$@\" invite 12345 web/80 --from '*' --server wss://agents.example.com {redirection}";

        var result = await new Command(Tool.Bash, ["-c", script, "bash", .. PicoProgram.Pico]) { WorkingDirectory = folder.Path }.RunAsync();

        var hasRecord = (await File.ReadAllTextAsync(folder.File("customers.yaml"))).Contains("port: 80", StringComparison.Ordinal);
        Assert.Equal((isWritten ? 0 : 2, isWritten, isWritten), (result.ExitCode, hasRecord, File.Exists(folder.File("12345.yaml"))));
        Assert.Contains("Service name 12345-web must begin with a letter", result.Error, StringComparison.Ordinal);
    }
}
