using System.Text.RegularExpressions;
using Pico.IntegrationTests.Docs;

namespace Pico.ClusterTests.Remote;

/// <summary>The commands, files and recipes of the pages on customers' services. The tests take them from there, so the pages cannot drift.</summary>
internal static partial class Page
{
    private const string RecipePage = "docs/connect-a-customer.md";
    private const string CustomersPage = "docs/manage-customers.md";

    /// <summary>The sections that need neither the quick start nor the sample for sign-up.</summary>
    public static IReadOnlyList<string> Names { get; } =
    [
        $"{RecipePage}#connect-a-real-customer", $"{RecipePage}#give-a-customer-a-service", $"{RecipePage}#troubleshooting",
        $"{RecipePage}#suspend-or-delete-a-customer", $"{RecipePage}#other-kinds-of-service",
        $"{CustomersPage}#change-a-picocustomer", $"{CustomersPage}#manage-customers-without-kubernetes", $"{CustomersPage}#authenticate-with-a-jwt",
    ];

    /// <summary>The arguments for <c>pico invite</c> in the table of recipes.</summary>
    public static IEnumerable<string> Recipes =>
        Recipe().Matches(File.ReadAllText(Path.Combine(Repository.Root, RecipePage))).Select(row => row.Groups["argument"].Value);

    /// <summary>The commands that create the client signing key and its Secret.</summary>
    public static IEnumerable<DocumentedCommand> ClientKeyCommands => DocumentedCommand.Of("docs/tokens.md#create-the-client-signing-key");

    /// <summary>The commands that create the token of <c>helm test</c> and its Secret.</summary>
    public static IEnumerable<DocumentedCommand> TestTokenCommands => DocumentedCommand.Of("docs/publish.md#create-a-test-token");

    /// <summary>The one command that begins with <paramref name="start"/>.</summary>
    public static string Command(string start) =>
        Assert.Single(Names.SelectMany(DocumentedCommand.Of), c => c.Text.StartsWith(start, StringComparison.Ordinal)).Text;

    /// <summary>That command for another customer than the page's.</summary>
    public static string Command(string start, string customer) => Command(start).Replace("acme", customer, StringComparison.Ordinal);

    /// <summary>The content of a file that the page shows.</summary>
    public static string Yaml(string name) => Assert.Single(Names.SelectMany(DocumentedCommand.FilesOf), file => file.Name == name).Text;

    /// <summary>The content of a file that another page shows.</summary>
    public static string Yaml(string page, string name) => Assert.Single(DocumentedCommand.FilesOf(page), file => file.Name == name).Text;

    [GeneratedRegex(@"\| `(?<argument>[a-z]+/[^`]+)` \| `acme-[a-z]+\.pico:\d+` \|")]
    private static partial Regex Recipe();
}
