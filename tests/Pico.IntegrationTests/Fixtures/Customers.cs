using Pico.Core.Customers;

namespace Pico.IntegrationTests.Fixtures;

/// <summary>Writes the records of a customers file.</summary>
internal static class Customers
{
    /// <summary>A record that admits <paramref name="secret"/> for <paramref name="entries"/>.</summary>
    public static string Record(string name, string secret, string[] entries, bool isSuspended = false) =>
        RecordOfHashes(name, [CustomerSecret.Hash(secret)], entries, isSuspended);

    /// <summary>The same for secrets that only the customer knows.</summary>
    public static string RecordOfHashes(string name, string[] hashes, string[] entries, bool isSuspended = false) => $$"""
        ---
        apiVersion: pico.dev/v1alpha1
        kind: PicoCustomer
        metadata: {name: {{name}}}
        spec:
          suspended: {{(isSuspended ? "true" : "false")}}
          credentials: [{{string.Join(", ", hashes.Select(hash => $"{{sha256: \"{hash}\"}}"))}}]
          endpoints: [{{string.Join(", ", entries.Select(entry => $"{{name: {entry}}}"))}}]

        """;
}
