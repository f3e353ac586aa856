using Pico.Core.Files;
using Pico.Server.Auth.Minting;

namespace Pico.Server.Auth.Inspecting;

/// <summary>A file with keys to check a signature with, of any kind that a server or <c>pico token mint</c> takes.</summary>
public sealed class InspectionKey
{
    private InspectionKey(string path, TokenAuthOptions options) => (Name, Options) = (path, options);

    /// <summary>The file.</summary>
    public string Name { get; }

    /// <summary>The keys as a server would be given them.</summary>
    internal TokenAuthOptions Options { get; }

    /// <summary>
    /// Tells by the content what the file is: a JSON Web Key Set, PEM blocks (public keys and certificates, or one private key), or a shared secret.
    /// Throws <see cref="IOException"/> when it cannot be read and <see cref="FormatException"/> when it is no key.
    /// </summary>
    public static InspectionKey Read(string path)
    {
        var file = InputFile.ReadBytes(path);
        var kind = CredentialKind.Of(file);
        if (InputFile.Decode(file).TrimStart().StartsWith('{'))
            return new(path, new() { JwksFile = path });
        if (kind is null)
            return new(path, new() { SecretFiles = [path] });
        if (!kind.IsPrivate)
            return new(path, new() { PublicKeyFiles = [path] });
        try
        {
            using var pair = SigningKey.Parse(file);
            return new(path, new() { PublicKey = pair.PublicPem! });
        }
        catch (FormatException e)
        {
            throw new FormatException($"{path}: {e.Message}", e);
        }
    }
}
