using System.Globalization;
using System.Text.RegularExpressions;
using k8s.Models;

namespace Pico.Kubernetes.AgentPods;

/// <summary>Quantities as Kubernetes has them: <c>100m</c>, <c>0.5</c>, <c>64Mi</c>.</summary>
public static partial class Quantity
{
    /// <summary>The rule in words, for messages.</summary>
    public const string Rule = "a quantity such as 100m, 0.5 or 64Mi";

    /// <summary>True if the API server takes it.</summary>
    public static bool IsValid(string text) => Shape().IsMatch(text);

    internal static bool IsMore(string text, string than) => Parse(text) > Parse(than);

    /// <summary>The amount in cores or bytes; null for an empty text.</summary>
    internal static decimal? Parse(string text) => text.Length == 0 ? null : new ResourceQuantity(text).ToDecimal();

    /// <summary>Writes an amount of cores or bytes, rounded up to thousandths.</summary>
    internal static string Write(decimal amount)
    {
        const decimal Mebibyte = 1024 * 1024;
        var (number, unit) = amount % 1 != 0 ? (Math.Ceiling(amount * 1000), "m") : amount > 0 && amount % Mebibyte == 0 ? (amount / Mebibyte, "Mi") : (amount, "");
        return number.ToString("0", CultureInfo.InvariantCulture) + unit;
    }

    [GeneratedRegex(@"^[0-9]{1,15}(\.[0-9]{1,9})?(m|k|M|G|T|Ki|Mi|Gi|Ti)?$(?!\n)")]
    private static partial Regex Shape();
}
