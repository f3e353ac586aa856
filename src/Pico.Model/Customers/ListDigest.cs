using System.Text;
using Pico.Core.Customers;

namespace Pico.Model.Customers;

/// <summary>A short text by which nodes compare their lists of customers or of revoked tokens.</summary>
public static class ListDigest
{
    /// <summary>The digest of <paramref name="lines"/>, whatever their order.</summary>
    public static string Of(IEnumerable<string> lines)
    {
        var text = new StringBuilder().AppendJoin('\n', lines.Order(StringComparer.Ordinal));
        return text.Length == 0 ? "empty" : CustomerSecret.Hash(text.ToString())[..CustomerSecret.FingerprintDigits];
    }
}
