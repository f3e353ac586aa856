using System.Text;
using k8s.Models;
using Microsoft.Extensions.Logging;
using Pico.Kubernetes.Resources;
using Pico.Kubernetes.Resources.Client;
using Pico.Kubernetes.Settings;
using Pico.Kubernetes.Watching;

namespace Pico.Kubernetes.Injector.Certificates;

/// <summary>
/// The leader's care for the webhook's certificate, looked at whenever the Secret or the configuration changes, each minute, and when the certificate is due: (1) what
/// should be in the Secret; (2) first the API servers are told whom to trust, and have a moment to hear of it; (3) then the Secret is written, from which every replica
/// takes its certificate; so there is no moment in which a served certificate is not trusted, also when somebody has deleted the Secret.
/// </summary>
internal sealed partial class CertificateKeeper(KubeClient client, string @namespace, WebhookOptions options, TimeProvider time, ILogger logger)
{
    private static readonly TimeSpan Interval = TimeSpan.FromMinutes(1);

    // API servers watch the configuration; this is many times what they need.
    private static readonly TimeSpan UntilTrusted = TimeSpan.FromSeconds(3);

    /// <summary>The names under which the API server calls the webhook.</summary>
    private readonly string[] _names =
        [$"{options.ServiceName}.{@namespace}.svc", $"{options.ServiceName}.{@namespace}.svc.cluster.local", $"{options.ServiceName}.{@namespace}"];

    /// <summary>Runs while leading.</summary>
    public async Task RunAsync(CancellationToken stop)
    {
        using var queue = new WorkQueue<string>(time);
        var secrets = new ObjectStore<V1Secret>();
        var webhooks = new ObjectStore<V1MutatingWebhookConfiguration>();
        secrets.Changed += (_, _, _) => queue.Add(options.SecretName);
        webhooks.Changed += (_, _, _) => queue.Add(options.SecretName);
        queue.Add(options.SecretName);
        var workers = new Workers<string>(queue, (_, token) => KeepAsync(isStart: false, token), static (_, _, _) => { }, time, logger);
        await Task.WhenAll(
            new Informer<V1Secret, V1Secret>(
                client, ResourceTypes.Secrets, ListQuery.ForName(@namespace, options.SecretName), static s => s, secrets, time, logger).RunAsync(stop),
            new Informer<V1MutatingWebhookConfiguration, V1MutatingWebhookConfiguration>(
                client, ResourceTypes.MutatingWebhooks, ListQuery.ForName(null, options.ConfigurationName), static w => w, webhooks, time, logger).RunAsync(stop),
            workers.RunAsync(1, stop));
    }

    /// <summary>
    /// One pass for a replica that starts. During a change of the certificate's source the leader is one that makes no certificate,
    /// and it stays until this replica is ready.
    /// </summary>
    public async Task PrepareAsync(CancellationToken cancellationToken)
    {
        var asking = KubeRetries.Asking.Pipeline(time, (e, _) => LogNotPrepared(e.Message));
        await asking.ExecuteAsync(TryAsync, cancellationToken);

        async ValueTask TryAsync(CancellationToken token)
        {
            try
            {
                await KeepAsync(isStart: true, token);
            }
            catch (KubeApiException e) when (e.IsConflict || e.IsRefusal)
            {
                // Another replica is at work, or the leader reports the refusal.
            }
        }
    }

    private async Task<TimeSpan?> KeepAsync(bool isStart, CancellationToken stop)
    {
        var secret = await client.GetAsync(ResourceTypes.Secrets, @namespace, options.SecretName, stop);
        var configuration = await client.GetAsync(ResourceTypes.MutatingWebhooks, null, options.ConfigurationName, stop);
        // An upgrade has changed the source. The controllers that replace this one serve the other certificate.
        if (configuration?.GetAnnotation(PicoNames.CertificateSource) is not null)
            return Interval;
        if (configuration?.Webhooks is null)
            LogNoConfiguration(options.ConfigurationName);
        var trusted = configuration?.Webhooks?.FirstOrDefault()?.ClientConfig.CaBundle is { Length: > 0 } bundle ? Encoding.ASCII.GetString(bundle) : null;
        var current = CertificateBundle.Of(secret);
        // Other replicas still serve a certificate of the previous source. A new authority takes the trusted ones along.
        if (isStart && trusted != current?.Authorities && CertificateMaker.HasOtherAuthority(trusted))
            current = null;
        var next = CertificateMaker.Next(current, trusted, _names, client.ServerTime, options.CertificateLifetime); // 1.
        var kept = (next ?? current)!;
        if (configuration?.Webhooks is not null && await TrustAsync(configuration, kept.Authorities, stop) && next is not null && trusted is not null) // 2.
            await Task.Delay(UntilTrusted, time, stop);
        if (next is not null)
            await WriteAsync(secret, next, stop); // 3.
        var due = CertificateMaker.ReplaceAt(kept) - client.ServerTime + TimeSpan.FromSeconds(1);
        return due < Interval && due > TimeSpan.Zero ? due : Interval;
    }

    /// <summary>True if the API server did not trust these yet.</summary>
    private async Task<bool> TrustAsync(V1MutatingWebhookConfiguration configuration, string authorities, CancellationToken stop)
    {
        var bundle = Encoding.ASCII.GetBytes(authorities);
        var isNew = !configuration.Webhooks.All(w => w.ClientConfig.CaBundle is { } has && has.AsSpan().SequenceEqual(bundle));
        if (configuration.Webhooks.FirstOrDefault(RejectsAllPods) is { } unconditional)
        {
            unconditional.FailurePolicy = "Ignore";
            configuration = await ReplaceAsync(configuration, stop);
            LogIgnoresFailures(options.ConfigurationName);
        }

        if (isNew)
        {
            foreach (var webhook in configuration.Webhooks)
                webhook.ClientConfig.CaBundle = bundle;
            configuration = await ReplaceAsync(configuration, stop);
            LogTrusted(options.ConfigurationName);
        }

        // Whoever writes a field owns it, and a server-side apply such as Helm 4's then cannot change it. So the controller gives the field up.
        if (configuration.Metadata.ManagedFields is { Count: > 1 } owners && owners.Any(o => o.Manager == PicoNames.Controller))
        {
            configuration.Metadata.ManagedFields = [.. owners.Where(o => o.Manager != PicoNames.Controller)];
            await ReplaceAsync(configuration, stop);
        }

        return isNew;
    }

    // Kubernetes before 1.28 drops the match conditions of a chart that was rendered for a later version. A selector of the user's own may do their job.
    private static bool RejectsAllPods(V1MutatingWebhook webhook) => webhook is
    {
        FailurePolicy: "Fail",
        MatchConditions: null or { Count: 0 },
        ObjectSelector: { MatchLabels: null or { Count: 0 }, MatchExpressions: [{ Key: PicoNames.Component }] },
    };

    private Task<V1MutatingWebhookConfiguration> ReplaceAsync(V1MutatingWebhookConfiguration configuration, CancellationToken stop)
    {
        configuration.ApiVersion = ResourceTypes.MutatingWebhooks.ApiVersion;
        configuration.Kind = ResourceTypes.MutatingWebhooks.Kind;
        return client.ReplaceAsync(ResourceTypes.MutatingWebhooks, configuration, stop);
    }

    private async Task WriteAsync(V1Secret? before, CertificateBundle bundle, CancellationToken stop)
    {
        var secret = new V1Secret
        {
            ApiVersion = ResourceTypes.Secrets.ApiVersion,
            Kind = ResourceTypes.Secrets.Kind,
            Metadata = new V1ObjectMeta
            {
                Name = options.SecretName,
                NamespaceProperty = @namespace,
                ResourceVersion = before?.Metadata.ResourceVersion,
                Labels = new Dictionary<string, string> { [PicoNames.ManagedBy] = PicoNames.Controller },
            },
            Type = before?.Type ?? "kubernetes.io/tls",
            Data = bundle.ToData(),
        };
        if (before is null)
            await client.CreateAsync(ResourceTypes.Secrets, secret, stop);
        else
            await client.ReplaceAsync(ResourceTypes.Secrets, secret, stop);
        LogWritten(options.SecretName);
    }

    [LoggerMessage(6421, LogLevel.Information, "Stored a new webhook certificate in the Secret {Secret}")]
    private partial void LogWritten(string secret);

    [LoggerMessage(6422, LogLevel.Information, "Updated the CA bundle of the MutatingWebhookConfiguration {Configuration}")]
    private partial void LogTrusted(string configuration);

    [LoggerMessage(6423, LogLevel.Warning, "MutatingWebhookConfiguration {Configuration} not found; no sidecars will be injected until it is created")]
    private partial void LogNoConfiguration(string configuration);

    [LoggerMessage(6424, LogLevel.Warning, "Cannot check the webhook's certificate yet: {Reason}")]
    private partial void LogNotPrepared(string reason);

    [LoggerMessage(6425, LogLevel.Warning,
        "Set the failure policy of {Configuration} to Ignore: without match conditions, Fail would reject all pods while no controller runs. "
        + "Upgrade the cluster, which has dropped them")]
    private partial void LogIgnoresFailures(string configuration);
}
