using Pico.Server.Auth.Catalog;
using Pico.Server.Upstreams.Metrics;

namespace Pico.Server.Admin.Metrics;

/// <summary>
/// Gives an endpoint's series the label of its customer or workload cluster, for one scrape.
/// Alerts then have the label without a join, which would need one more series for each endpoint.
/// </summary>
internal sealed class SiteLabels(EndpointCatalog catalog)
{
    private const string Endpoint = "endpoint";
    private const string Customer = "customer";
    private const string WorkloadCluster = "workload_cluster";

    private readonly Dictionary<string, (string Name, string Text)> _formatted = new(StringComparer.Ordinal);

    /// <summary>The formatted label to append to <paramref name="tags"/>. Empty if they name no site's endpoint, or have that label already.</summary>
    public string Find(ReadOnlySpan<KeyValuePair<string, object?>> tags)
    {
        if (ValueOf(tags, Endpoint) is not { } endpointId)
            return "";
        if (!_formatted.TryGetValue(endpointId, out var label))
            _formatted[endpointId] = label = Format(endpointId);
        return ValueOf(tags, label.Name) is null ? label.Text : "";
    }

    private static string? ValueOf(ReadOnlySpan<KeyValuePair<string, object?>> tags, string name)
    {
        foreach (var tag in tags)
        {
            if (tag.Key == name)
                return tag.Value as string;
        }

        return null;
    }

    private (string Name, string Text) Format(string endpointId)
    {
        // The overflow series counts many sites, even if one of them has an endpoint of that name.
        var entry = endpointId is "" or EndpointSeries.Other ? default : catalog.Find(endpointId);
        if (entry.Item is { } item)
            return (WorkloadCluster, SeriesText.NextLabel(WorkloadCluster, item.Cluster));
        return entry.Customer is { } customer ? (Customer, SeriesText.NextLabel(Customer, customer)) : ("", "");
    }
}
