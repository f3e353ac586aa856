using Microsoft.AspNetCore.Http;

namespace Pico.Benchmarks.Drill;

/// <summary>
/// One installation with its sites, clients and monitoring:
/// <code>
///   clients ─▶ HAProxy ─▶ three servers ◀═ HAProxy ◀═ 20 agents ─▶ services
///                              ▲
///                         Prometheus ─▶ Alertmanager ─▶ webhook receiver
/// </code>
/// </summary>
internal sealed class DrillFleet
{
    /// <summary>How many sites connect.</summary>
    public const int SiteCount = 20;

    private readonly DrillCase _case;

    public DrillFleet(DrillContext context, DrillCase drillCase)
    {
        (Context, _case) = (context, drillCase);
        Records = new(context);
        Servers = new(context);
        Monitoring = new(context);
        Traffic = new(context, Servers.Proxy);
        Sites = [.. Enumerable.Range(1, SiteCount).Select(number => new DrillSite(context, number, isCluster: number <= drillCase.Clusters))];
    }

    public DrillContext Context { get; }

    public SiteRecords Records { get; }

    public DrillServers Servers { get; }

    public DrillMonitoring Monitoring { get; }

    public DrillTraffic Traffic { get; }

    /// <summary>The workload clusters, and then the customers.</summary>
    public IReadOnlyList<DrillSite> Sites { get; }

    /// <summary>Starts all of it, and the clients last.</summary>
    public async Task StartAsync()
    {
        foreach (var site in Sites)
            Records.Apply(site);
        await Servers.StartAsync(await Records.StartAsync(), _case.CertificateLifetime);
        var webService = await Context.ServeAsync(http => http.Response.WriteAsync("ok", http.RequestAborted));
        await Task.WhenAll(Sites.Select(site => site.StartAsync(Servers, webService)));
        await Monitoring.StartAsync();

        var token = Records.MintClientToken("web");
        foreach (var site in Sites)
        {
            Traffic.Request(site.Web);
            if (_case.HasIdleDatabases)
                continue;
            Traffic.Connect(site.Database, token);
            Traffic.Hold(site.Database, token);
        }
    }
}
