using Pico.Core;

namespace Pico.Model.Customers;

/// <summary>Warnings about a customers file or record that is valid but admits nobody. The server and <c>pico check-customers</c> share them.</summary>
public static class CustomerWarnings
{
    /// <summary>The warning for a customers file without records.</summary>
    public const string NoRecord = "The customers file has no PicoCustomer, so all customers are rejected. Add one with 'pico invite'.";

    /// <summary>The warning for a record whose secrets have all expired at <paramref name="now"/>; null for any other, and for a suspended one.</summary>
    public static string? OfExpiry(Customer customer, DateTimeOffset now)
    {
        ArgumentNullException.ThrowIfNull(customer);
        if (customer.IsSuspended || EndOf(customer) is not { } end || end > now)
            return null;
        return $"The last secret of {customer.Name} expired at {Timestamp.Format(end)}, so its agents are rejected. "
            + "Create a new one with 'pico invite --new-secret'.";
    }

    /// <summary>When the last secret of <paramref name="customer"/> expires; null if one never does, or if it has none.</summary>
    public static DateTimeOffset? EndOf(Customer customer)
    {
        ArgumentNullException.ThrowIfNull(customer);
        return customer.Credentials.Any(credential => credential.Expires is null) ? null : customer.Credentials.Max(credential => credential.Expires);
    }
}
