using Pico.ClusterTests.Charts;
using Pico.ClusterTests.Fixtures;
using Pico.IntegrationTests.Docs;

namespace Pico.ClusterTests.Docs;

/// <summary>Follows a guide with the last release's chart, and then upgrades with the same values while the guide's requests are repeated.</summary>
internal static class GuideUpgrade
{
    private const string Shown = "upgrade pico pico-$VERSION.tgz";

    /// <summary>The stand-in that makes a guide's commands use the last release.</summary>
    public static async Task<(string Shown, string Here)> UseLastReleaseAsync(TempFolder folder) =>
        (Shown, UpgradeTo(await Helm.ExportReleasedAsync(folder), Images.ReleasedChartValues));

    /// <summary>Upgrades to this release by the guide's own command. Until the old servers are gone, each request must get what the page shows.</summary>
    public static async Task AssertLosslessAsync(PicoRelease pico, string guide, int servers, Func<DocumentedCommand, Task<string>> run)
    {
        var commands = DocumentedCommand.Of(guide);
        var requests = commands.FindAll(command => command.Shown.Count > 0);
        var failures = new List<string>();
        var rounds = 0;
        var upgrading = UpgradeAsync(commands.Last(command => command.Text.Contains(Shown, StringComparison.Ordinal)));
        for (var isLast = false; !isLast; rounds++)
        {
            isLast = upgrading.IsCompleted;
            foreach (var request in requests)
            {
                var answer = (await run(request with { Text = $"{request.Text} --max-time 60 || true" })).Trim();
                if (answer != request.Shown[0])
                    failures.Add($"{request.Where}: {answer}");
            }
        }

        await upgrading;
        Assert.Empty(failures);
        Assert.InRange(rounds * requests.Count, 10, int.MaxValue);

        async Task UpgradeAsync(DocumentedCommand upgrade)
        {
            await run(upgrade with { Text = upgrade.Text.Replace(Shown, UpgradeTo(Helm.Chart, Images.ChartValues), StringComparison.Ordinal) });
            await pico.UntilServersAsync(servers);
        }
    }

    private static string UpgradeTo(string chart, IEnumerable<string> images) => $"upgrade pico {chart} --set {string.Join(',', images)}";
}
