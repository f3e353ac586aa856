using Pico.Model.Customers;

namespace Pico.Server.Auth.Customers;

/// <summary>The customer whose record once had a secret.</summary>
/// <param name="Customer">The record's name.</param>
/// <param name="DeletedAt">When that record was deleted; null if it still exists.</param>
internal sealed record FormerHolder(string Customer, DateTimeOffset? DeletedAt);

/// <summary>
/// The secrets most recently removed from the records. They let a customer's status show an agent that missed a rotation or a new invitation.
/// One thread writes; any may read.
/// </summary>
internal sealed class FormerSecrets
{
    private const int Capacity = 10_000;

    /// <summary>How long the secrets of a deleted record are kept. That is longer than the status keeps the record's history.</summary>
    private static readonly TimeSpan DeletedRetention = TimeSpan.FromDays(7);

    private volatile Dictionary<string, FormerHolder> _holders = []; // by hash, the latest first; replaced, never changed

    /// <summary>Who had the secret with <paramref name="hash"/>; null if that is not known.</summary>
    public FormerHolder? Find(string hash) => _holders.GetValueOrDefault(hash);

    /// <summary>Returns the <paramref name="added"/> records that reuse a deleted record's name.</summary>
    public List<Customer> FindNamesakes(IEnumerable<Customer> added) =>
        [.. added.IntersectBy(_holders.Values.Select(static holder => holder.Customer), static customer => customer.Name)];

    /// <summary>Remembers the secrets of the <paramref name="changed"/> records that <paramref name="after"/> no longer has.</summary>
    public void Record(IEnumerable<Customer> changed, CustomerList after, DateTimeOffset now) => _holders = changed
        .SelectMany(customer => KeysOf(customer, after), (customer, key) => (Hash: key, Holder: new FormerHolder(customer.Name, DeletedAt: null)))
        .Concat(_holders.Where(known => !IsExpired(known.Value, now)).Select(static known => (Hash: known.Key, Holder: known.Value)))
        .Where(former => after.HoldersOf(former.Hash).Count == 0)
        .DistinctBy(static former => former.Hash)
        .Take(Capacity)
        .ToDictionary(static former => former.Hash, former => MarkIfDeleted(former.Holder, after, now), StringComparer.Ordinal);

    // A deleted record's name is a key too, so FindNamesakes works without a secret. Names are shorter than hashes, so they cannot collide.
    private static IEnumerable<string> KeysOf(Customer customer, CustomerList after) =>
        customer.Credentials.Select(static credential => credential.Sha256).Concat(after.Find(customer.Name) is null ? [customer.Name] : []);

    private static bool IsExpired(FormerHolder holder, DateTimeOffset now) => now - holder.DeletedAt > DeletedRetention;

    private static FormerHolder MarkIfDeleted(FormerHolder holder, CustomerList list, DateTimeOffset now) =>
        holder.DeletedAt is null && list.Find(holder.Customer) is null ? holder with { DeletedAt = now } : holder;
}
