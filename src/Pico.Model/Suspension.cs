using Pico.Core.Customers;

namespace Pico.Model;

/// <summary>
/// The messages about a suspended customer. Stored statuses have no error code for a suspension, so Pico matches the text.
/// </summary>
public static class Suspension
{
    /// <summary>Replaces a reason that mentions a suspension, once the suspension is lifted.</summary>
    public const string Lifted = "Its suspension was lifted. A running agent reconnects within 15 s.";

    private const string Words = CustomerSecret.Suspended;

    /// <summary>What a suspended customer's agent is told.</summary>
    public static string Explain(string customer) => $"the customer {customer} {Words}";

    /// <summary>True if <paramref name="reason"/> says that an agent was refused or disconnected because its customer is suspended.</summary>
    public static bool IsNamedIn(string? reason) => reason?.Contains(Words, StringComparison.Ordinal) == true;
}
