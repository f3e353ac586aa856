namespace Pico.Model.Customers;

/// <summary>A customers file, as parsed by <see cref="CustomerDocuments"/>.</summary>
/// <param name="List">The records to put in force, also those with <see cref="Customer.Problems"/>.</param>
/// <param name="Mistakes">All that is wrong, each with its line. Those of documents that name no customer come first.</param>
/// <param name="NamesAll">False if a document cannot be parsed or names no customer. A server does not start with such a file.</param>
public sealed record CustomersFile(CustomerList List, IReadOnlyList<string> Mistakes, bool NamesAll)
{
    private const int MaxReported = 10;

    /// <summary>The first mistakes in one line; null if there are none.</summary>
    public string? Error => Mistakes.Count == 0 ? null
        : string.Join("; ", Mistakes.Take(MaxReported)) + (Mistakes.Count > MaxReported ? $"; and {Mistakes.Count - MaxReported} more" : "");
}
