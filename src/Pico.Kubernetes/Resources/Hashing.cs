using System.Security.Cryptography;
using System.Text;

namespace Pico.Kubernetes.Resources;

/// <summary>The hash in the names and annotations of objects. Clusters store it, so it must stay the same in all releases.</summary>
internal static class Hashing
{
    /// <summary>A short name for a text.</summary>
    public static string Hash(string text) => Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(text)).AsSpan(0, 8));
}
