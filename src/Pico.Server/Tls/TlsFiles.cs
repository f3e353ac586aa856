using Pico.Core.Files;

namespace Pico.Server.Tls;

/// <summary>The content of the files of <see cref="TlsOptions"/>.</summary>
internal sealed record TlsFiles(byte[] Certificate, byte[] Key, byte[]? ClientCa)
{
    /// <summary>Clients are asked for certificates, and there is no authority for them.</summary>
    public bool HasNoAuthority => ClientCa is not null && InputFile.IsBlank(InputFile.Decode(ClientCa));

    /// <summary>True when nothing has changed, also behind the symbolic links of a mounted Secret.</summary>
    public bool IsSameAs(TlsFiles other) =>
        Certificate.AsSpan().SequenceEqual(other.Certificate) && Key.AsSpan().SequenceEqual(other.Key) && ClientCa.AsSpan().SequenceEqual(other.ClientCa);

    /// <summary>Throws <see cref="IOException"/> or <see cref="UnauthorizedAccessException"/>. <paramref name="clientCa"/> is the file of the clients' authorities.</summary>
    public static TlsFiles Read(TlsOptions options, WatchedFile clientCa) => new(
        InputFile.ReadBytes(options.CertificateFile),
        InputFile.ReadBytes(options.KeyFile),
        options.EffectiveClientAuth == TlsClientAuth.Off ? null : clientCa.Read());
}
