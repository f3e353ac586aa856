using System.Text.RegularExpressions;
using Pico.Server.Node;
using Pico.Tests.Docs;
using Pico.Tunnel.Protocol;

namespace Pico.Tests.Codebase;

/// <summary>docs/runbook.md has whatever Pico can say, and by the words in which it says it.</summary>
public sealed partial class RunbookTests
{
    private static readonly string Page = File.ReadAllText(Path.Combine(Repository.Root, "docs", "runbook.md"));

    [Fact]
    public void Alert_LinksToItsOwnSection() => Assert.All(AlertRule.All, alert => Assert.Equal($"runbook.md#{alert.Anchor}", alert["runbook_url"]));

    [Fact]
    public void GeneratedPart_ThatIsEdited_IsWrittenAnew_AndTheTextAroundItStays()
    {
        var edited = Page.Replace("### loop_detected", "### edited", StringComparison.Ordinal).Replace("### PicoNoServer", "", StringComparison.Ordinal);

        Assert.NotEqual(Page, edited);
        Assert.Equal($"above\n{RunbookParts.Fill(Page)}below", RunbookParts.Fill($"above\n{edited}below"));
    }

    [Fact]
    public void ErrorCodes_ThatTheSourceNames_AreAllThere()
    {
        var codes = Directory.EnumerateFiles(Path.Combine(Repository.Root, "src", "Pico.Server"), "*.cs", SearchOption.AllDirectories)
            .SelectMany(f => CodeBehindStatus().Matches(File.ReadAllText(f)).Select(m => m.Groups["code"].Value)).Distinct().ToArray();

        Assert.Contains("unknown_node", codes); // the pattern finds them
        Assert.All(codes, code => Assert.Contains($"`{code}`", Page, StringComparison.Ordinal));
    }

    [Fact]
    public void EndOfATunnel_EveryReason_IsInTheTableOfAgentsThatAreNotConnected() =>
        HasAll<TunnelError>(Section("## An agent is not connected\n"));

    [Fact]
    public void RefusalOfAStream_EveryError_IsInItsTable() => HasAll<StreamError>(Section("## Why a stream was refused\n"), except: "none");

    [Fact]
    public void Message_ThatIsQuoted_IsOneThatPicoPrints()
    {
        var source = ProductSource.Read();
        var messages = QuotedMessage().Matches(Page).Select(m => m.Groups["message"]).Where(g => g.Success).Select(g => g.Value).ToArray();

        Assert.NotEmpty(messages);
        Assert.DoesNotContain(messages, message => !source.Contains(message, StringComparison.Ordinal));
    }

    [Fact]
    public void Reason_ThatIsQuoted_IsOneThatTheControllerReports()
    {
        var source = ProductSource.Read("Pico.Kubernetes");
        var workloads = Page.Split("\n## ").Single(part => part.StartsWith("Troubleshoot Kubernetes", StringComparison.Ordinal));
        var reasons = QuotedReason().Matches(Section("## Troubleshoot a customer\n") + workloads).Select(m => m.Groups["reason"].Value).ToArray();

        Assert.Contains("WebhookNotCalled", reasons);
        Assert.DoesNotContain(reasons, reason => !Regex.IsMatch(source, $@"\b{reason}\b"));
    }

    // The same words as in metrics.
    private static void HasAll<T>(string section, string? except = null)
        where T : struct, Enum =>
        Assert.All(Enum.GetValues<T>().Select(MetricLabel.Of).Where(word => word != except), word => Assert.Contains($"`{word}`", section, StringComparison.Ordinal));

    private static string Section(string heading)
    {
        var begin = Page.IndexOf($"\n{heading}", StringComparison.Ordinal);
        Assert.True(begin >= 0, $"docs/runbook.md has no section '{heading.Trim()}'.");
        var text = Page[(begin + heading.Length + 1)..].TrimStart();
        var end = NextHeading().Match(text);
        return end.Success ? text[..end.Index] : text;
    }

    [GeneratedRegex(@"(StatusCodes\.Status\w+|\b[45]\d\d),\s*""(?<code>[a-z]+(_[a-z]+)*)""")]
    private static partial Regex CodeBehindStatus();

    // Code and HTML are matched first, so that their quotation marks are skipped.
    [GeneratedRegex(@"```[^`]*```|`[^`]*`|<a [^>]*>|""(?<message>[^""\n]+)""")]
    private static partial Regex QuotedMessage();

    [GeneratedRegex("`(?<reason>([A-Z][a-z]+){2,})`")]
    private static partial Regex QuotedReason();

    [GeneratedRegex("^#{1,3} ", RegexOptions.Multiline)]
    private static partial Regex NextHeading();
}
