using System.Net;
using System.Text.Json;
using System.Text.Json.Nodes;
using Pico.ClusterTests.Remote;

namespace Pico.ClusterTests.Fixtures;

/// <summary>The Service <c>search</c>, which answers HTTPS and HTTP/2 with the request's version. Its certificate is from a private CA.</summary>
internal sealed class TlsService(TestNamespace scene)
{
    /// <summary>The ConfigMap with only the CA.</summary>
    public const string ConfigMap = "{kind: ConfigMap, name: search-ca}";

    /// <summary>The Secret with the CA, the certificate and its private key, as cert-manager writes it.</summary>
    public const string Secret = "{kind: Secret, name: search-tls}";

    public static readonly TimeSpan Patience = TimeSpan.FromMinutes(4);

    /// <summary>The CA's certificate (PEM).</summary>
    public string Authority { get; private set; } = "";

    /// <summary>Another CA of the same name (PEM). After a request for <c>/renew</c>, the Service presents a certificate from that one.</summary>
    public string NextAuthority { get; private set; } = "";

    /// <summary>Starts it. At <c>/generation</c> it says whether the connection has the old or the new certificate, and closes the connection.</summary>
    public async Task StartAsync()
    {
        using TestAuthority authority = new("search CA"), next = new("search CA");
        using var renewed = next.Issue($"search.{scene.Name}.svc");
        NextAuthority = next.Certificate.ExportCertificatePem();
        using var certificate = authority.Issue($"search.{scene.Name}.svc");
        Authority = authority.Certificate.ExportCertificatePem();
        var (cert, key) = (certificate.ExportCertificatePem(), certificate.ExportKeyPem());
        var options = JsonSerializer.Serialize(new { cert, key, allowHTTP1 = true });
        var renewal = JsonSerializer.Serialize(new { cert = renewed.ExportCertificatePem(), key = renewed.ExportKeyPem() });
        await scene.ApplyAsync(ClientPod.Manifest("search, labels: {app: search}", $$"""
            exec node -e '
            const server = require("http2").createSecureServer({{options}}, (request, response) => {
              if (request.url === "/") return response.end(request.httpVersion);
              if (request.url === "/renew") server.setSecureContext({{renewal}});
              response.setHeader("connection", "close");
              response.end(request.socket.getCertificate().serialNumber.endsWith("{{renewed.SerialNumber[^8..]}}") ? "new" : "old");
            }).listen(9200)'
            """));
        await scene.Kubectl.RunAsync("create", "service", "clusterip", "search", "--tcp=9200", "--namespace", scene.Name);
        await StoreAuthorityAsync(Authority);
        var data = JsonSerializer.Serialize(new Dictionary<string, string> { ["ca.crt"] = Authority, ["tls.crt"] = cert, ["tls.key"] = key });
        await scene.ApplyAsync($"apiVersion: v1\nkind: Secret\ntype: kubernetes.io/tls\nmetadata: {{name: search-tls}}\nstringData: {data}");
    }

    /// <summary>Writes <see cref="ConfigMap"/>.</summary>
    public Task StoreAuthorityAsync(string pem) =>
        scene.ApplyAsync($"apiVersion: v1\nkind: ConfigMap\nmetadata: {{name: search-ca}}\ndata: {{ca.crt: {JsonSerializer.Serialize(pem)} }}");

    /// <summary>Applies a PicoEndpoint for the Service, with one agent.</summary>
    public Task ExposeAsync(string name, string protocol, string reference) => ExposeWithAsync(name, protocol, $"caCertificateRefs: [{reference}]");

    /// <summary>The same with any content of <c>spec.tls</c>.</summary>
    public Task ExposeWithAsync(string name, string protocol, string tls) => scene.ApplyAsync(
        $"{Manifests.ServiceEndpoint(name, scene.Endpoint(name), "search", "9200")}\n  replicas: 1\n  protocol: {protocol}\n  tls: {{{tls}}}");

    /// <summary>Waits until every server gets the Service's answer, over that version of HTTP.</summary>
    public Task UntilServedAsync(string name, string version = "1.1") =>
        scene.UntilAllAnswerAsync(scene.Endpoint(name), Patience, (status, body) => status == HttpStatusCode.OK && body == version);

    /// <summary>Waits until the condition Ready has this status, and a message that contains <paramref name="text"/>.</summary>
    public Task UntilReadySaysAsync(string name, string status, string text) =>
        scene.Kubectl.UntilAsync($"Ready is {status}, and says '{text}'", scene.Name, $"pep/{name}", Patience, (JsonNode endpoint) =>
            Conditions.Find(endpoint, "Ready") is { } ready
            && (string?)ready["status"] == status
            && $"{ready["message"]}".Contains(text, StringComparison.Ordinal));
}
