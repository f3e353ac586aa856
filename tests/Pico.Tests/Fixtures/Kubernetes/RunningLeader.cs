using System.Diagnostics.Metrics;
using System.Text.Json.Nodes;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;
using Pico.Kubernetes.Cache;
using Pico.Kubernetes.Controller;
using Pico.Kubernetes.Observing;
using Pico.Kubernetes.Settings;

namespace Pico.Tests.Fixtures.Kubernetes;

/// <summary>A leading controller of the namespace pico, at work on the API server in memory until it is disposed.</summary>
internal sealed class RunningLeader : IAsyncDisposable
{
    /// <summary>The PicoEndpoint that most tests use.</summary>
    public const string Orders = "/apis/pico.dev/v1alpha1/namespaces/shop/picoendpoints/orders";

    private readonly CancellationTokenSource _stop = new();
    private readonly ServiceProvider _services = new ServiceCollection().AddMetrics().BuildServiceProvider();
    private readonly FakeApiServer _api;
    private readonly Task _run;

    public RunningLeader(FakeApiServer api, ControllerOptions options, TimeProvider? clock = null)
    {
        var time = clock ?? PacedClock.Shared;
        (_api, options.Namespace, options.Webhook.CertificateFile) = (api, "pico", "given");
        var client = api.Connect(time);
        Releases = new(client, options, time, NullLogger.Instance);
        Metrics = new(_services.GetRequiredService<IMeterFactory>());
        _run = Task.WhenAll(
            Releases.RunAsync(_stop.Token),
            new LeaderTerm(client, options, "test", Metrics, time, NullLogger.Instance).RunAsync(Releases, _stop.Token));
    }

    public ControllerMetrics Metrics { get; }

    public ReleaseDirectory Releases { get; }

    /// <summary>Waits for an Event about the object of that name; gives its message.</summary>
    public Task<string> EventAsync(string name, string reason) => MessageAsync(
        $"{name} has the Event {reason}", () => Array.Find(_api.Objects("/events/"), e => (string?)e["involvedObject"]!["name"] == name && (string?)e["reason"] == reason));

    /// <summary>Waits until <see cref="Orders"/> has this condition Ready; gives its message.</summary>
    public Task<string> ReadyAsync(string status, string reason) => MessageAsync(
        $"Ready is {status}, {reason}",
        () => _api.Get(Orders)?["status"]?["conditions"]?.AsArray().FirstOrDefault(c => $"{c!["type"]} {c["status"]} {c["reason"]}" == $"Ready {status} {reason}"));

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _run.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _stop.Dispose();
        await _services.DisposeAsync();
    }

    private async Task<string> MessageAsync(string what, Func<JsonNode?> find)
    {
        JsonNode? found = null;
        await _api.WaitAsync(_ => (found = find()) is not null, what);
        return (string)found!["message"]!;
    }
}
