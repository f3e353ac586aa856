using Pico.Options.Definitions;
using Pico.Options.Types;

namespace Pico.Server.Tls;

/// <summary>The options of TLS, the same on every port.</summary>
internal static class TlsDefinitions
{
    public static OptionSet<TlsOptions> Of(string prefix, string aboutClientAuth = "") => new OptionSet<TlsOptions>()
        .Add(
            $"{prefix}.certificate-file", OptionTypes.ExistingFile, o => o.CertificateFile, (o, v) => o.CertificateFile = v,
            "Certificate chain (PEM, leaf first). Enables TLS. Reloaded on change.")
        .Add(
            $"{prefix}.key-file", OptionTypes.ExistingFile, o => o.KeyFile, (o, v) => o.KeyFile = v,
            "The certificate's private key (PEM). Reloaded on change.")
        .Add(
            $"{prefix}.client-ca-file", OptionTypes.ExistingFile, o => o.ClientCaFile, (o, v) => o.ClientCaFile = v,
            "CA certificates (PEM) for verifying clients. Include several for rotation. Reloaded on change.")
        .Add(
            $"{prefix}.client-auth",
            OptionTypes.Choice(("auto", TlsClientAuth.Auto), ("off", TlsClientAuth.Off), ("request", TlsClientAuth.Request), ("require", TlsClientAuth.Require)),
            o => o.ClientAuth, (o, v) => o.ClientAuth = v,
            "Client certificates (mTLS): 'require', 'request' (verified if sent) or 'off'. 'auto' means 'require' if client-ca-file is set, "
            + "otherwise 'off'." + aboutClientAuth);
}
