namespace Pico.Benchmarks.Drill;

/// <summary>The drill's faults. The first site is <c>store-1</c>, and the last <c>customer-20</c>.</summary>
internal static class DrillCases
{
    private const string FleetOffline = "PicoFleetOffline";
    private const string Store = "store-1";
    private const string Customer = "customer-20";
    private const int MaxAlerts = 3;

    private static readonly TimeSpan Outage = Minutes(15);

    /// <summary>Outlasts every alert that a short event raises, so that one which outlasts its inhibition shows.</summary>
    private static readonly TimeSpan Aftermath = Minutes(14);

    public static IReadOnlyList<DrillCase> All { get; } =
    [
        new(
            "balancer", "The agents' balancer is away for 15 minutes, and returns", Outage + Aftermath, LoseBalancerAsync,
            "PicoFleetOffline within 4 minutes and to the end, and at most 3 other alerts",
            result => HasFleetAlert(result, within: Minutes(4), until: Outage) && result.Alerts.Count <= 1 + MaxAlerts) { IsCompared = true },
        new(
            "balancer-customers", "The same in a fleet of only customers", Outage + Aftermath, LoseBalancerAsync,
            "none: customers are offline only after the resume timeout", _ => null) { Clusters = 0 },
        new(
            "balancer-and-more", "While the balancer is away, a client is refused, a certificate expires, and all servers restart", Minutes(26), LoseMoreAsync,
            "PicoFleetOffline to the end, PicoCertificateEnded, and the refused client",
            result => HasFleetAlert(result, within: Minutes(4), until: Minutes(26))
                && result.Alerts.Any(alert => alert.Name == "PicoCertificateEnded")
                && result.Alerts.Any(alert => alert["cause"] == "not_admitted")) { CertificateLifetime = Minutes(15) },
        SiteDies("cluster-power-cut", "A workload cluster loses power", Store, site => Run(site.Freeze)),
        SiteDies("customer-power-cut", "A customer loses power", Customer, site => Run(site.Freeze)),
        SiteDies("customer-killed", "A customer's agent is killed", Customer, site => site.KillAsync().AsTask()),
        new(
            "database", "A connected store's idle database dies", Minutes(16), fleet => Run(fleet.Sites[0].StopDatabase), "one alert, with store and endpoint",
            result => result.Alerts is [{ Site: Store } alert] && alert["endpoint"] == $"{Store}-db") { HasIdleDatabases = true },
        ServerCrashes("crash", "A server crashes, and its container restarts", servers => servers.StartAsync(0)),
        ServerCrashes("crash-replaced", "A server crashes, and a new pod replaces it", servers => servers.ReplaceAsync(0)),
        new(
            "routine", "A rolling update, two suspensions, and ten new sites that never connect", Minutes(20), PlayRoutineAsync,
            "nothing that the baseline does not raise",
            result => result.Baseline is { } baseline ? !result.Alerts.Select(SubjectOf).Except(baseline.Alerts.Select(SubjectOf)).Any() : null)
        {
            IsCompared = true,
        },
    ];

    private static TimeSpan Minutes(int count) => TimeSpan.FromMinutes(count);

    private static Task Run(Action action)
    {
        action();
        return Task.CompletedTask;
    }

    // A baseline's alerts about endpoints may lack the site's label.
    private static (string Name, string? Subject, string? Cause) SubjectOf(Notification alert) => (alert.Name, alert["endpoint"] ?? alert.Site, alert["cause"]);

    private static bool HasFleetAlert(DrillResult result, TimeSpan within, TimeSpan until)
    {
        var notifications = result.Received.Where(notification => notification.Name == FleetOffline).ToList();
        var isInTime = notifications is [{ IsFiring: true } first, ..] && first.At - result.FaultAt <= within;
        return isInTime && notifications.Skip(1).All(later => later.At - result.FaultAt > until);
    }

    private static DrillCase SiteDies(string name, string title, string site, Func<DrillSite, Task> end) => new(
        name, title, Minutes(18), fleet => end(fleet.Sites.Single(each => each.Name == site)), "at most 3 alerts, which all name the site",
        result => result.Alerts.Count is > 0 and <= MaxAlerts && result.Alerts.All(alert => alert.Site == site));

    private static DrillCase ServerCrashes(string name, string title, Func<DrillServers, Task> recover) => new(
        name, title, Aftermath + Minutes(2), fleet => CrashAsync(fleet, recover), "one alert about the server",
        result => result.Alerts is [{ Name: "PicoNodeFailed" } alert] && alert["pod"] == "pico-0");

    private static async Task CrashAsync(DrillFleet fleet, Func<DrillServers, Task> recover)
    {
        await fleet.Servers.KillAsync(0);
        await fleet.Context.DelayAsync(TimeSpan.FromSeconds(20));
        await recover(fleet.Servers);
    }

    private static async Task LoseBalancerAsync(DrillFleet fleet)
    {
        await fleet.Servers.KillAgentBalancerAsync();
        await fleet.Context.DelayAsync(Outage);
        await fleet.Servers.StartAgentBalancerAsync();
    }

    private static async Task LoseMoreAsync(DrillFleet fleet)
    {
        await fleet.Servers.KillAgentBalancerAsync();
        await fleet.Context.DelayAsync(Minutes(3));
        fleet.Traffic.Connect(fleet.Sites[0].Database, fleet.Records.MintClientToken("stranger"));
        await fleet.Context.DelayAsync(Minutes(9));
        await fleet.Servers.RestartAllAsync(pause: Minutes(1));
    }

    private static async Task PlayRoutineAsync(DrillFleet fleet)
    {
        await fleet.Servers.RollAsync();
        await fleet.Context.DelayAsync(Minutes(2));
        fleet.Records.Apply(fleet.Sites[0], isSuspended: true);
        fleet.Records.Apply(fleet.Sites[^1], isSuspended: true);
        await fleet.Context.DelayAsync(Minutes(2));
        foreach (var number in Enumerable.Range(DrillFleet.SiteCount + 1, 10))
            fleet.Records.Apply(new DrillSite(fleet.Context, number, isCluster: number % 2 == 0));
    }
}
