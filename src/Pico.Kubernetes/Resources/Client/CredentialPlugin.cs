using System.ComponentModel;
using System.Diagnostics;
using System.Net.Http.Headers;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using k8s;
using k8s.Authentication;

namespace Pico.Kubernetes.Resources.Client;

/// <summary>Runs the program that a kubeconfig names under <c>exec</c>, as EKS, GKE and AKS do. A failure is an <see cref="HttpRequestException"/>, which callers retry.</summary>
internal sealed class CredentialPlugin(KubeConfigPart exec, TimeProvider time) : ITokenProvider
{
    // A person may have to sign in.
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);
    private static readonly TimeSpan RenewBefore = TimeSpan.FromSeconds(30);

    private readonly Lock _lock = new();
    private Task<Credential>? _latest;

    /// <summary>Runs the program once and waits for it: a client certificate must be known before the first connection.</summary>
    public void Configure(KubernetesClientConfiguration configuration)
    {
        var credential = CurrentAsync().GetAwaiter().GetResult();
        if (credential.Token is not null)
            configuration.TokenProvider = this;
        if (credential is { Certificate: { } certificate, Key: { } key })
            (configuration.ClientCertificateData, configuration.ClientCertificateKeyData) = (Base64(certificate), Base64(key));
    }

    /// <summary>Puts the program's certificate into <paramref name="others"/>, if it gives one. It runs again when its last answer expires.</summary>
    public async Task<KubeCertificates> AddCertificateAsync(KubeCertificates others) =>
        await CurrentAsync() is { Certificate: { } certificate, Key: { } key } ? others with { Certificate = Base64(certificate), Key = Base64(key) } : others;

    /// <inheritdoc/>
    public async Task<AuthenticationHeaderValue> GetAuthenticationHeaderAsync(CancellationToken cancellationToken) =>
        new("Bearer", (await CurrentAsync().WaitAsync(cancellationToken)).Token);

    private static string Base64(string text) => Convert.ToBase64String(Encoding.UTF8.GetBytes(text));

    private Task<Credential> CurrentAsync()
    {
        lock (_lock)
        {
            if (_latest is null or { IsFaulted: true } || (_latest.IsCompleted && _latest.Result.Expires < time.GetUtcNow() + RenewBefore))
                _latest = Task.Run(RunAsync);
            return _latest;
        }
    }

    private async Task<Credential> RunAsync()
    {
        var command = exec["command"].Text!.Contains('/', StringComparison.Ordinal) ? exec["command"].File! : exec["command"].Text!;
        var start = new ProcessStartInfo(command, exec["args"].Items().Select(argument => argument.Text ?? "")) { RedirectStandardOutput = true };
        foreach (var variable in exec["env"].Items())
            start.Environment[variable["name"].Text ?? ""] = variable["value"].Text ?? "";
        start.Environment["KUBERNETES_EXEC_INFO"] = new JsonObject
        {
            ["apiVersion"] = exec["apiVersion"].Text,
            ["kind"] = "ExecCredential",
            ["spec"] = new JsonObject { ["interactive"] = !Console.IsInputRedirected },
        }.ToJsonString();

        using var patience = new CancellationTokenSource(Patience, time);
        try
        {
            using var process = Process.Start(start)!;
            await using var ending = patience.Token.Register(process.Kill);
            var output = await process.StandardOutput.ReadToEndAsync(patience.Token);
            await process.WaitForExitAsync(patience.Token);
            var status = process.ExitCode == 0 ? JsonNode.Parse(output)?["status"] : throw new FormatException($"exit code {process.ExitCode}");
            var credential = new Credential((string?)status?["token"], (string?)status?["clientCertificateData"], (string?)status?["clientKeyData"], (DateTimeOffset?)status?["expirationTimestamp"]);
            return credential is { Token: null, Certificate: null } ? throw new FormatException("it returned neither a token nor a certificate") : credential;
        }
        catch (Exception e) when (e is Win32Exception or JsonException or FormatException or InvalidOperationException or OperationCanceledException)
        {
            throw new HttpRequestException($"the credential plugin {command} failed: "
                + $"{(patience.IsCancellationRequested ? $"no response within {Patience.TotalMinutes} minutes" : e.Message)}", e);
        }
    }

    private sealed record Credential(string? Token, string? Certificate, string? Key, DateTimeOffset? Expires);
}
