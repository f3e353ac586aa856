using System.Security.Cryptography.X509Certificates;
using Pico.Server.Tls;

namespace Pico.Tests.Fixtures.Server;

/// <summary>A folder with the files of <see cref="TlsOptions"/>.</summary>
internal sealed class TlsFolder : IDisposable
{
    private readonly TempFolder _folder = new();

    public string Path => _folder.Path;

    public string CertificateFile => System.IO.Path.Combine(Path, "tls.crt");

    public string KeyFile => System.IO.Path.Combine(Path, "tls.key");

    public string ClientCaFile => System.IO.Path.Combine(Path, "ca.crt");

    /// <summary>Writes the port's certificate and its key, and intermediate ones.</summary>
    public void Write(X509Certificate2 certificate, params X509Certificate2[] intermediates)
    {
        CertificateFiles.WriteChain(Path, "tls.crt", [certificate, .. intermediates]);
        CertificateFiles.WriteKey(Path, "tls.key", certificate);
    }

    /// <summary>Writes the authorities of clients.</summary>
    public void WriteClientCa(params X509Certificate2[] authorities) => CertificateFiles.WriteChain(Path, "ca.crt", authorities);

    /// <summary>Sets the files that exist.</summary>
    public void Set(TlsOptions options)
    {
        (options.CertificateFile, options.KeyFile) = (CertificateFile, KeyFile);
        if (File.Exists(ClientCaFile))
            options.ClientCaFile = ClientCaFile;
    }

    public void Dispose() => _folder.Dispose();
}
