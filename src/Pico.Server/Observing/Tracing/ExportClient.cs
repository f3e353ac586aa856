using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using Microsoft.Extensions.Configuration;
using OpenTelemetry.Exporter;
using Pico.Core.Files;
using Pico.Core.Net;

namespace Pico.Server.Observing.Tracing;

/// <summary>The exporter's HTTP client. The library's own has other rules for proxies and CA files than the rest of Pico.</summary>
internal static class ExportClient
{
    /// <summary>Throws if a file that <paramref name="variables"/> name is wrong.</summary>
    public static HttpClient Create(OtlpExporterOptions options, IConfiguration variables)
    {
        var tls = new SslClientAuthenticationOptions();
        if (variables["OTEL_EXPORTER_OTLP_CERTIFICATE"] is { Length: > 0 } caFile)
        {
            var anchors = PemCertificates.Read(InputFile.ReadBytes(caFile));
            tls.RemoteCertificateValidationCallback = (_, _, chain, errors) => errors == SslPolicyErrors.None || IsTrusted(chain, errors, anchors);
        }

        if (variables["OTEL_EXPORTER_OTLP_CLIENT_CERTIFICATE"] is { Length: > 0 } certificateFile)
        {
            var key = InputFile.ReadBytes(variables["OTEL_EXPORTER_OTLP_CLIENT_KEY"] is { Length: > 0 } keyFile ? keyFile : certificateFile);
            var chain = PemCertificates.ReadChain(InputFile.ReadBytes(certificateFile), key);
            SentChain.Show(tls, SentChain.Create(PemCertificates.WithKey(chain, key), chain));
        }

        var client = HttpClients.Create(options.Endpoint, new SocketsHttpHandler { SslOptions = tls });
        client.Timeout = TimeSpan.FromMilliseconds(options.TimeoutMilliseconds);
        return client;
    }

    // In OpenTelemetry, the CA file adds to the system's authorities. So a chain that the system rejects is checked again against the file.
    private static bool IsTrusted(X509Chain? sent, SslPolicyErrors errors, X509Certificate2Collection anchors)
    {
        if (sent is not { ChainElements: [var receiver, ..] })
            return false;
        using var chain = new X509Chain { ChainPolicy = TrustAnchors.Policy(anchors) };
        chain.ChainPolicy.ExtraStore.AddRange(sent.ChainPolicy.ExtraStore);
        foreach (var usage in sent.ChainPolicy.ApplicationPolicy)
            chain.ChainPolicy.ApplicationPolicy.Add(usage);
        chain.Build(receiver.Certificate);
        return TrustAnchors.Verify(chain, errors) == CertificateFault.None;
    }
}
