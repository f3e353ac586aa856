using System.Text;
using System.Text.RegularExpressions;
using Pico.Server.Errors;
using Pico.Server.Proxy.Errors;

namespace Pico.Tests.Docs;

/// <summary>Writes the parts of docs/runbook.md that the code and the chart know: the error codes of requests, and the alerts.</summary>
internal static partial class RunbookParts
{
    /// <summary>The page with both parts written anew, between their markers.</summary>
    public static string Fill(string page) =>
        GeneratedSection.Replace(GeneratedSection.Replace(page, "ProblemRemedies.cs", WriteErrors()), "alerts.yaml", WriteAlerts());

    private static string WriteErrors() => string.Concat(
        from error in Enum.GetValues<ProxyError>()
        where error != ProxyError.None
        let advice = ProblemRemedies.Of(error)
        select $"""

            ### {ProxyErrors.Code(error)}

            {ProxyErrors.Status(error)}, *{ProblemTexts.Title(error)}*.

            * **Cause.** {advice.Cause}
            * **What to do.** {advice.Remedy}

            """);

    private static string WriteAlerts()
    {
        var text = new StringBuilder("\n| Alert | Severity | Fires after | Meaning |\n|---|---|---|---|\n");
        foreach (var alert in AlertRule.All)
            text.Append($"| [`{alert.Name}`](#{alert.Anchor}) | {alert.Severity} | {alert.Delay ?? "at once"} | {alert["summary"]}. |\n");
        foreach (var alert in AlertRule.All)
        {
            text.Append($"""

                ### {alert.Name}

                * **Symptom.** {alert["summary"]}. {alert["description"]}
                * **Cause.** {alert["cause"]}
                * **What to do.** {alert["remedy"]}

                """);
        }

        // Prometheus puts a label's value there. The manual writes a placeholder in capitals.
        return Label().Replace(text.ToString(), label => label.Groups["name"].Value.ToUpperInvariant())
            .Replace("{{ $value | humanizeDuration }}", "DURATION", StringComparison.Ordinal)
            .Replace("](runbook.md#", "](#", StringComparison.Ordinal);
    }

    [GeneratedRegex(@"\{\{ \$labels\.(?<name>\w+) \}\}")]
    private static partial Regex Label();
}
