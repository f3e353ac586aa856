using Pico.Core.Files;
using Pico.Options.Definitions;

namespace Pico.Server.Tls;

/// <summary>Checks <see cref="TlsOptions"/>, and that the files fit together.</summary>
internal static class TlsRules
{
    /// <summary>Adds what is wrong; <paramref name="prefix"/> is the options' prefix, such as <c>proxy.tls</c>.</summary>
    public static void Check(TlsOptions options, string prefix, ICollection<OptionError> errors)
    {
        var before = errors.Count;
        if (options.CertificateFile.Length > 0 && options.KeyFile.Length == 0)
            errors.Add(new($"{prefix}.key-file", options.KeyFile, "the certificate's private key file (PEM)"));
        if (options.KeyFile.Length > 0 && options.CertificateFile.Length == 0)
            errors.Add(new($"{prefix}.certificate-file", options.CertificateFile, "the certificate chain file (PEM) that matches the private key"));
        if (options.ClientCaFile.Length > 0 && !options.IsEnabled)
        {
            errors.Add(new(
                $"{prefix}.client-ca-file", options.ClientCaFile,
                $"an empty value unless {prefix}.certificate-file is set, because client certificates require TLS"));
        }

        if (options.ClientAuth is TlsClientAuth.Request or TlsClientAuth.Require && options.ClientCaFile.Length == 0)
            errors.Add(new($"{prefix}.client-auth", options.ClientAuth.ToString().ToLowerInvariant(),
                $"'auto' or 'off', because 'request' and 'require' need {prefix}.client-ca-file"));
        if (errors.Count > before || !options.IsEnabled)
            return;

        var files = new TlsFiles(
            Read("certificate-file", options.CertificateFile),
            Read("key-file", options.KeyFile),
            options.EffectiveClientAuth == TlsClientAuth.Off ? null : Read("client-ca-file", options.ClientCaFile));
        if (errors.Count == before)
            TlsMaterial.Parse(options, files, prefix, errors);

        byte[] Read(string option, string file)
        {
            try
            {
                return InputFile.ReadBytes(file);
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                errors.Add(new($"{prefix}.{option}", file, $"a readable file: {e.Message}"));
                return [];
            }
        }
    }
}
