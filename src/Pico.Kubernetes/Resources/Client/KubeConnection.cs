using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using k8s;
using k8s.Exceptions;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Pico.Core.Files;
using Pico.Core.Net;

namespace Pico.Kubernetes.Resources.Client;

/// <summary>How the API server is reached: in a pod by its ServiceAccount, else by a kubeconfig file.</summary>
internal static partial class KubeConnection
{
    private const string AuthoritiesOfThePod = "/var/run/secrets/kubernetes.io/serviceaccount/ca.crt";

    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(10);

    // A connection that was cut without a word is found dead within half a minute, and its watches begin anew.
    private static readonly TimeSpan PingDelay = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan PingTimeout = TimeSpan.FromSeconds(15);

    /// <summary>
    /// Reads the configuration: the file if one is named, else <c>$KUBECONFIG</c> or <c>~/.kube/config</c>, else that of the pod. Throws
    /// <see cref="IOException"/> when there is none that can be used.
    /// </summary>
    public static KubeSettings Configure(string kubeConfigFile)
    {
        try
        {
            string[] usual = Environment.GetEnvironmentVariable("KUBECONFIG") is { Length: > 0 } list
                ? list.Split(Path.PathSeparator, StringSplitOptions.RemoveEmptyEntries)
                : File.Exists(KubernetesClientConfiguration.KubeConfigDefaultLocation) ? [KubernetesClientConfiguration.KubeConfigDefaultLocation] : [];
            var settings = (kubeConfigFile.Length > 0 ? [kubeConfigFile] : usual) is { Length: > 0 } files ? KubeConfig.Read(files) : OfThePod();
            // The HTTP client would ignore a wrong proxy in silence.
            _ = settings.Proxy.For(new Uri(settings.Client.Host));
            return settings;
        }
        catch (Exception e) when (e is KubeConfigException or KubernetesException or FormatException or HttpRequestException or IOException or UnauthorizedAccessException)
        {
            throw new IOException($"the API server's address and credentials cannot be read: {e.Message}", e);
        }
    }

    /// <summary>The same, but never what a person has on this machine: the file if one is named, else that of the pod.</summary>
    public static KubeSettings ConfigureServer(string kubeConfigFile) =>
        kubeConfigFile.Length > 0 || KubernetesClientConfiguration.IsInCluster()
            ? Configure(kubeConfigFile)
            : throw new IOException("not running in a pod with a ServiceAccount token (no KUBERNETES_SERVICE_HOST, "
                + "or no /var/run/secrets/kubernetes.io/serviceaccount/token), and kube-config is not set");

    /// <summary>Opens nothing yet.</summary>
    public static KubeClient Connect(KubeSettings settings, TimeProvider time, ILogger? logger = null)
    {
        var configuration = settings.Client;
        if (settings.IsFallback && logger is not null)
        {
            var usual = KubernetesClientConfiguration.KubeConfigDefaultLocation;
            LogNoConfiguration(logger, configuration.Host, usual, InputFile.ExplainAbsence(usual));
        }

        SocketsHttpHandler CreatePool(KubeCertificates certificates) => new()
        {
            Proxy = new ChosenWebProxy(settings.Proxy),
            ConnectTimeout = ConnectTimeout,
            KeepAlivePingDelay = PingDelay,
            KeepAlivePingTimeout = PingTimeout,
            KeepAlivePingPolicy = HttpKeepAlivePingPolicy.WithActiveRequests,
            EnableMultipleHttp2Connections = true,
            // Addresses of a load-balanced API server change.
            PooledConnectionLifetime = TimeSpan.FromMinutes(10),
            AutomaticDecompression = System.Net.DecompressionMethods.GZip,
            UseCookies = false,
            AllowAutoRedirect = false,
            SslOptions = Tls(configuration, certificates),
        };
        var http = new HttpClient(new RenewingHandler(settings, CreatePool, time, logger ?? NullLogger.Instance))
        {
            BaseAddress = new Uri(configuration.Host),
            Timeout = Timeout.InfiniteTimeSpan, // each call has its own
            DefaultRequestVersion = System.Net.HttpVersion.Version20,
            DefaultVersionPolicy = HttpVersionPolicy.RequestVersionOrLower,
        };
        return new KubeClient(http, k8s.Kubernetes.CreateCredentials(configuration), time);
    }

    private static KubeSettings OfThePod()
    {
        // kubectl has the same last resort.
        var isPod = KubernetesClientConfiguration.IsInCluster();
        var configuration = isPod ? KubernetesClientConfiguration.InClusterConfig() : new() { Host = "http://localhost:8080" };
        return new(configuration, new(), Read(), () => Task.FromResult(Read())) { IsFallback = !isPod };

        KubeCertificates Read() => new(isPod ? Convert.ToBase64String(InputFile.ReadBytes(AuthoritiesOfThePod)) : null);
    }

    private static SslClientAuthenticationOptions Tls(KubernetesClientConfiguration configuration, KubeCertificates certificates)
    {
        var tls = new SslClientAuthenticationOptions();
        if (configuration.TlsServerName is { Length: > 0 } name)
            tls.TargetHost = name;
        if (ClientCertificate(certificates) is { } certificate)
            SentChain.Show(tls, certificate);
        tls.RemoteCertificateValidationCallback = (_, _, _, errors) => errors == SslPolicyErrors.None || configuration.SkipTlsVerify;
        if (certificates.Authorities is { } authorities && !configuration.SkipTlsVerify)
            TrustAnchors.TrustOnly(tls, PemCertificates.Read(Convert.FromBase64String(authorities)));
        return tls;
    }

    private static SslStreamCertificateContext? ClientCertificate(KubeCertificates certificates)
    {
        if (certificates is not { Certificate: { Length: > 0 } data, Key: { Length: > 0 } key })
            return null;
        var chain = new X509Certificate2Collection();
        chain.ImportFromPem(Text(data));
        return SentChain.Create(X509Certificate2.CreateFromPem(Text(data), Text(key)), chain);

        static string Text(string base64) => Encoding.UTF8.GetString(Convert.FromBase64String(base64));
    }

    [LoggerMessage(6622, LogLevel.Warning,
        "Found no kubeconfig and no ServiceAccount token, so trying the API server at {Address}. Set --kube-config or KUBECONFIG: {File} {Reason}")]
    private static partial void LogNoConfiguration(ILogger logger, string address, string file, string? reason);
}
