using System.Net;
using k8s;
using k8s.Authentication;
using Pico.Core.Files;
using Pico.Core.Net;

namespace Pico.Kubernetes.Resources.Client;

/// <summary>
/// Reads the current context of kubeconfig files. KubernetesClient's own reader needs reflection and throws in a native program.
/// </summary>
internal static class KubeConfig
{
    /// <summary>As with kubectl, the first file that has a name decides, and missing files of a list are skipped. Throws <see cref="FormatException"/> or <see cref="IOException"/>.</summary>
    public static KubeSettings Read(IReadOnlyList<string> paths)
    {
        var files = ReadFiles();
        var current = files.Select(file => file["current-context"].Text).FirstOrDefault(name => name is not null)
            ?? throw Wrong("no current-context; choose one with kubectl config use-context");
        var context = Find("context", current);
        var cluster = Find("cluster", context["cluster"].Text);
        if (!HostName.TryParseUrl(cluster["server"].Text, out var server) || server.Scheme is not ("http" or "https"))
            throw Wrong($"no valid server URL (such as https://example.com:6443) for the context '{current}'");

        var configuration = new KubernetesClientConfiguration
        {
            Host = Dialable(server),
            Namespace = context["namespace"].Text,
            TlsServerName = cluster["tls-server-name"].Text,
            SkipTlsVerify = bool.TryParse(cluster["insecure-skip-tls-verify"].Text, out var skips) && skips,
        };
        var authorities = Data(cluster, "certificate-authority");
        if (authorities is not null)
            _ = PemCertificates.Read(Convert.FromBase64String(authorities)); // a damaged file is an error of the configuration
        var userName = context["user"].Text;
        var plugin = userName is null ? null : SetCredentials(configuration, Find("user", userName));
        var first = new KubeCertificates(authorities, configuration.ClientCertificateData, configuration.ClientCertificateKeyData);
        return new(configuration, new(cluster["proxy-url"].Text ?? ""), first, ReadCertificatesAsync);

        // The cluster and the user stay those of the start, also if somebody has chosen another context since.
        async Task<KubeCertificates> ReadCertificatesAsync()
        {
            files = ReadFiles();
            var present = Find("cluster", context["cluster"].Text);
            if (present["server"].Text != cluster["server"].Text)
                throw Wrong("a different server URL than it had at startup");
            var user = userName is null ? default : Find("user", userName);
            var read = new KubeCertificates(Data(present, "certificate-authority"), Data(user, "client-certificate"), Data(user, "client-key"));
            return plugin is null ? read : await plugin.AddCertificateAsync(read);
        }

        KubeConfigPart[] ReadFiles() => [.. paths.Where(path => paths.Count == 1 || File.Exists(path)).Select(KubeConfigPart.Read)];

        KubeConfigPart Find(string kind, string? name) =>
            files.SelectMany(file => file[kind + "s"].Items()).FirstOrDefault(item => item["name"].Text == name) is { Node: not null } found ? found[kind] : throw Wrong($"no {kind} '{name}'");

        FormatException Wrong(string what) => new($"the kubeconfig {string.Join(Path.PathSeparator, paths)} has {what}");
    }

    /// <summary>Returns the user's plugin, if it has one.</summary>
    private static CredentialPlugin? SetCredentials(KubernetesClientConfiguration configuration, KubeConfigPart user)
    {
        var provider = user["auth-provider"]["config"];
        configuration.AccessToken = user["token"].Text ?? provider["id-token"].Text;
        (configuration.Username, configuration.Password) = (user["username"].Text, user["password"].Text);
        (configuration.ClientCertificateData, configuration.ClientCertificateKeyData) = (Data(user, "client-certificate"), Data(user, "client-key"));
        if (user["tokenFile"].File is { } file)
            configuration.TokenProvider = new TokenFileAuth(file);
        if (provider["id-token"].Text is { } token && provider["refresh-token"].Text is { } refresh && provider["idp-issuer-url"].Text is { } issuer)
            configuration.TokenProvider = new OidcTokenProvider(provider["client-id"].Text, provider["client-secret"].Text, issuer, token, refresh);
        var plugin = user["exec"]["command"].Text is null ? null : new CredentialPlugin(user["exec"], TimeProvider.System);
        plugin?.Configure(configuration);
        if ((configuration.ClientCertificateData is null) != (configuration.ClientCertificateKeyData is null))
            throw new FormatException("the kubeconfig's user needs both client-certificate and client-key");
        if (user["auth-provider"]["name"].Text is { } name && configuration is { AccessToken: null, TokenProvider: null, ClientCertificateData: null })
            throw new FormatException($"the kubeconfig's auth-provider {name} has no id-token; use your platform's credential plugin (exec)");
        return plugin;
    }

    // In base64, from NAME-data or else from the file NAME.
    private static string? Data(KubeConfigPart part, string name) =>
        part[name + "-data"].Text ?? (part[name].File is { } file ? Convert.ToBase64String(InputFile.ReadBytes(file)) : null);

    // k3d writes 0.0.0.0, and .NET does not connect to that.
    private static string Dialable(Uri server) => IPAddress.TryParse(server.IdnHost, out var address) && (address.Equals(IPAddress.Any) || address.Equals(IPAddress.IPv6Any))
        ? new UriBuilder(server) { Host = address.Equals(IPAddress.Any) ? "127.0.0.1" : "[::1]" }.ToString()
        : server.OriginalString;
}
