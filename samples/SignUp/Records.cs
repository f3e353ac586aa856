using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Nodes;
using k8s;

namespace SignUp;

/// <summary>The PicoCustomers in Kubernetes. The chart's Role for signing up permits all that happens here.</summary>
internal sealed class Records(IKubernetes kubernetes, PicoSettings settings)
{
    private const string Group = "pico.dev", Version = "v1alpha1", Plural = "picocustomers";

    /// <summary>Creates the record. The servers admit the customer's agent from then on.</summary>
    public Task CreateAsync(JsonElement record, CancellationToken cancellationToken) =>
        kubernetes.CustomObjects.CreateNamespacedCustomObjectAsync(record, Group, Version, settings.Namespace, Plural, cancellationToken: cancellationToken);

    /// <summary>Gives the reason of the record's condition Ready, at once and after each change, until the API server ends the watch.</summary>
    public async IAsyncEnumerable<string> WatchAsync(Customer customer, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var changes = kubernetes.CustomObjects.WatchListNamespacedCustomObjectAsync(
            Group, Version, settings.Namespace, Plural, fieldSelector: $"metadata.name={customer.Name}", cancellationToken: cancellationToken);
        await foreach (var (change, record) in changes)
        {
            var conditions = JsonSerializer.SerializeToNode(record)?["status"]?["conditions"] as JsonArray ?? [];
            var ready = conditions.FirstOrDefault(condition => (string?)condition!["type"] == "Ready");
            yield return change == WatchEventType.Deleted ? "Deleted" : (string?)ready?["reason"] ?? "NotConnected";
        }
    }
}
