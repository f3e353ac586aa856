using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text;

namespace Pico.Benchmarks.Soak;

/// <summary>Signs tokens with a key of its own, which stays loaded because a run needs tens of thousands. Any thread.</summary>
internal sealed class TokenSigner(TimeProvider time) : IDisposable
{
    /// <summary>The lifetime of a token that is replaced soon. It expires during the run, while connections that it has opened go on.</summary>
    public static readonly TimeSpan Brief = TimeSpan.FromSeconds(75);

    /// <summary>The lifetime of a token that must outlast any pause of the run.</summary>
    public static readonly TimeSpan Lasting = TimeSpan.FromDays(30);

    private readonly ECDsa _key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
    private readonly Lock _lock = new();

    /// <summary>The public key, as PEM.</summary>
    public string PublicKey => _key.ExportSubjectPublicKeyInfoPem();

    /// <summary>A token that differs from all others.</summary>
    public string Mint(string subject, IEnumerable<string> endpoints, TimeSpan lifetime)
    {
        var (expires, names) = ((time.GetUtcNow() + lifetime).ToUnixTimeSeconds(), string.Join("\",\"", endpoints));
        var claims = $$"""{"sub":"{{subject}}","jti":"{{Guid.NewGuid():N}}","pico":{"endpoints":["{{names}}"]},"exp":{{expires}} }""";
        var signed = Base64Url.EncodeToString("""{"alg":"ES256","typ":"JWT"}"""u8) + "." + Base64Url.EncodeToString(Encoding.ASCII.GetBytes(claims));
        lock (_lock)
            return $"{signed}.{Base64Url.EncodeToString(_key.SignData(Encoding.ASCII.GetBytes(signed), HashAlgorithmName.SHA256))}";
    }

    /// <inheritdoc/>
    public void Dispose() => _key.Dispose();
}
