using Microsoft.Extensions.Logging;
using Pico.Core;
using Pico.Core.Customers;
using Pico.Core.Files;
using Pico.Core.Tasks;
using Pico.Model;
using Pico.Model.Catalog;
using Pico.Model.Customers;
using Pico.Server.Auth.Claims;

namespace Pico.Server.Auth.Customers;

/// <summary>
/// Holds the customers' records, from the customers file or an <see cref="ICustomerSource"/>, and verifies agents' secrets against them.
/// Readers take no lock, since each change replaces the whole <see cref="List"/>.
/// </summary>
internal sealed partial class CustomerStore : ICustomerDirectory, IDisposable
{
    private readonly ICustomerSource? _source;
    private readonly ListFile? _file;
    private readonly TimeProvider _time;
    private readonly ILogger _logger;
    private readonly CancellationTokenSource _stop = new();
    private readonly TaskCompletionSource _known = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly FormerSecrets _formerSecrets = new();
    private readonly Lock _lock = new();
    private CancellationTokenSource? _expiries; // cancels the wait for the current list's credentials to expire; under _lock
    private bool _isDisposed; // under _lock
    private volatile CustomerList _list = CustomerList.Empty;

    /// <summary>Reads nothing yet.</summary>
    public CustomerStore(TokenAuthOptions options, TimeProvider time, ILogger logger)
    {
        (_time, _logger) = (time, logger);
        if (options.CustomersFile is not { Length: > 0 } path)
        {
            _source = options.CustomerSource;
            return;
        }

        var file = new WatchedFile(path, time) { IsEmptyWhenRemoved = true };
        _file = new ListFile($"--upstream.auth.customers-file ({path})", file, text => ApplyFile(options.ReadDocuments(text)), time, logger);
    }

    /// <inheritdoc/>
    public event Action<IReadOnlyList<Customer>>? Recreating;

    /// <inheritdoc/>
    public event Action? Changed;

    /// <summary>Raised after <see cref="Changed"/>, for each endpoint ID whose entry, clients or closure changed.</summary>
    public event Action<string>? EndpointChanged;

    /// <summary>Raised with a customer's name when its <see cref="Customer.HasUnknownIds"/> changes, which concerns IDs that no entry names.</summary>
    public event Action<string>? UnknownIdsChanged;

    /// <summary>The refusal for a secret or ServiceAccount token presented before the records have been read.</summary>
    public static TokenResult NotKnown { get; } = TokenResult.Refused(TokenFailure.CustomersNotKnown, "this server has not loaded the PicoCustomers yet");

    /// <summary>True if a customers file or source is configured.</summary>
    public bool IsEnabled => _file is not null || _source is not null;

    /// <summary>True if the customers come from a file, which no controller reads.</summary>
    public bool IsOfFile => _file is not null;

    /// <summary>Completes when the records have been read for the first time; never, unless <see cref="IsEnabled"/>.</summary>
    public Task Known => _known.Task;

    /// <summary>True once the records have been read.</summary>
    public bool IsKnown => Known.IsCompleted;

    /// <inheritdoc/>
    public bool AwaitsList => IsEnabled && !IsKnown;

    /// <summary>True while there may be records that this server has never read.</summary>
    public bool MayHaveUnread => AwaitsList && _source?.IsNotInstalled != true;

    /// <inheritdoc/>
    public IReadOnlyCollection<Customer> All => _list.All;

    /// <inheritdoc/>
    public string Digest => _list.Digest;

    /// <summary>The records in force; empty until they are known.</summary>
    public CustomerList List => _list;

    /// <inheritdoc/>
    public string? FileError => _file?.Error;

    /// <summary>
    /// Reads the file, or begins to follow the source. Throws <see cref="FormatException"/> that names the option if a document names no customer.
    /// </summary>
    public void Start()
    {
        _file?.Start();
        var stop = _stop.Token;
        if (_source is { } source)
            ProcessLoop.Start("watching PicoCustomers", () => source.RunAsync(customers => Apply(new(customers)), stop), _time, stop);
    }

    /// <inheritdoc/>
    public Customer? Find(string name) => _list.Find(name);

    /// <inheritdoc/>
    public IEnumerable<string> ProblemsOf(Customer customer) => _list.ProblemsOf(customer);

    /// <summary>Verifies an agent's credential that starts with <c>CustomerSecret.Prefix</c>. Returns its customer's token, or the refusal.</summary>
    public async ValueTask<TokenResult> VerifyAsync(string secret, CancellationToken cancellationToken)
    {
        if (!CustomerSecret.IsWellFormed(secret))
            return TokenResult.Refused(TokenFailure.Malformed, CustomerSecret.Damaged);
        if (!IsKnown)
            return NotKnown;

        var hash = CustomerSecret.Hash(secret);
        if (_file is not null && Authorize(hash) is not null)
            await _file.RefreshAsync(cancellationToken);
        if (Authorize(hash) is { } refusal)
            return refusal;
        return _list.HoldersOf(hash) is [var customer] ? TokenResult.Valid(TokenOf(customer, hash)) : Unknown(hash);
    }

    /// <summary>Why the secret of <paramref name="token"/> no longer admits its customer; null if it still does, or the token has no customer.</summary>
    public TokenResult? FindWithdrawal(VerifiedToken token)
    {
        if (token.Customer.Length == 0)
            return null;
        var list = _list;
        if (list.Find(token.Customer) is not { } customer)
            return TokenResult.Refused(TokenFailure.UnknownSecret, $"PicoCustomer {token.Customer} was deleted") with { Holder = token };
        return Authorize(list, customer, token.Hash);
    }

    /// <inheritdoc/>
    public DateTimeOffset? ExpiryOf(VerifiedToken token) =>
        token.Customer.Length == 0 ? token.Expires : _list.Find(token.Customer)?.Credentials.FirstOrDefault(c => c.Sha256 == token.Hash)?.Expires;

    /// <inheritdoc/>
    public void Dispose()
    {
        lock (_lock)
        {
            if (_isDisposed)
                return;
            _isDisposed = true;
            _expiries?.Cancel();
            _expiries?.Dispose();
        }

        _file?.Dispose();
        _stop.Cancel();
        _stop.Dispose();
    }

    // The token's endpoints appear only in messages. Each registration is checked against the current record.
    private static VerifiedToken TokenOf(Customer customer, string hash) => new()
    {
        Customer = customer.Name,
        Subject = customer.Name,
        Hash = hash,
        Fingerprint = CustomerSecret.Fingerprint(hash),
        Identity = $"secret:{hash}",
        Endpoints = EndpointPatterns.TryParse([.. customer.Endpoints.Select(e => e.Id)], out var ids, out _) ? ids : EndpointPatterns.None,
    };

    private static TokenResult Unknown(string hash) => TokenResult.Refused(
        TokenFailure.UnknownSecret, $"the secret {CustomerSecret.Fingerprint(hash)} is not in any PicoCustomer; the server's operator must add its hash");

    private TokenResult? Authorize(string hash)
    {
        var list = _list;
        var customer = list.HoldersOf(hash) is [var holder, ..] ? holder : _formerSecrets.Find(hash) is { } former ? list.Find(former.Customer) : null;
        return customer is null ? Unknown(hash) : Authorize(list, customer, hash);
    }

    private TokenResult? Authorize(CustomerList list, Customer customer, string hash)
    {
        var credential = customer.Credentials.FirstOrDefault(c => c.Sha256 == hash);
        var secret = $"the secret {CustomerSecret.Fingerprint(hash)}";
        if (credential is null && _formerSecrets.Find(hash) is { DeletedAt: not null })
            return Refuse(TokenFailure.UnknownSecret, $"{secret} belongs to an earlier PicoCustomer named {customer.Name}; use the new invitation");
        if (credential is null)
            return Refuse(TokenFailure.UnknownSecret, $"{secret} was removed from PicoCustomer {customer.Name}");
        // The agent may belong to either customer, so the refusal names neither.
        if (list.HoldersOf(hash).Count > 1)
            return TokenResult.Refused(TokenFailure.UnknownSecret, $"{secret} appears in two PicoCustomers, so it is rejected for both");
        if (customer.IsSuspended)
            return Refuse(TokenFailure.Suspended, Suspension.Explain(customer.Name));
        return credential.Expires <= _time.GetUtcNow()
            ? Refuse(TokenFailure.Expired, $"{secret} of customer {customer.Name} expired at {credential.Expires:u}")
            : null;

        TokenResult Refuse(TokenFailure failure, string reason) => TokenResult.Refused(failure, reason) with { Holder = TokenOf(customer, hash) };
    }

    private string? ApplyFile(IReadOnlyList<YamlDocument> documents)
    {
        var file = CustomerDocuments.Read(documents, _list);
        // A YAML document names no customer, and at startup there are no earlier records to fall back on. Failing stops a rolling update at the first node.
        if (!file.NamesAll && !IsKnown)
            throw new FormatException(file.Error);
        Apply(file.List);
        return file.Error;
    }

    // Called by one thread at a time.
    private void Apply(CustomerList after)
    {
        var before = _list;
        var changed = before.All.Where(customer => !customer.Equals(after.Find(customer.Name)))
            .Concat(after.All.Where(customer => !customer.Equals(before.Find(customer.Name))))
            .ToArray();
        if (_formerSecrets.FindNamesakes(changed.Where(customer => before.Find(customer.Name) is null)) is [_, ..] namesakes)
            Recreating?.Invoke(namesakes);
        _formerSecrets.Record(changed, after, _time.GetUtcNow());
        _list = after;
        var isFirst = _known.TrySetResult();
        if (!isFirst && changed.Length == 0)
            return;

        // In Kubernetes the controller reports on each record, so only the first load is logged there.
        if (isFirst || _file is not null)
            LogLoaded(_logger, after.All.Count);
        if (_file is not null && after.All.Count == 0)
            LogAdmitsNobody(_logger, CustomerWarnings.NoRecord);
        var now = _time.GetUtcNow();
        foreach (var customer in _file is null ? [] : changed.Where(customer => ReferenceEquals(customer, after.Find(customer.Name))))
            WarnIfExpired(customer, now);

        AwaitExpiries(after, now);
        RaiseChanged();
        foreach (var id in changed.SelectMany(customer => customer.Endpoints.Select(endpoint => endpoint.Id).Concat(customer.WrongIds)).Distinct())
        {
            var (former, present) = (before.FindClaim(id), after.FindClaim(id));
            var hasSameClients = (former?.Clients ?? []).SequenceEqual(present?.Clients ?? []);
            if (former?.Entry != present?.Entry || former?.IsClosed != present?.IsClosed || !hasSameClients)
                EndpointChanged?.Invoke(id);
        }

        foreach (var name in changed.Where(customer => customer.HasUnknownIds).Select(customer => customer.Name).Distinct())
            UnknownIdsChanged?.Invoke(name);
    }

    // An exception in one handler must neither hide a withdrawal from the other handlers nor end the loop that watches the records.
    private void RaiseChanged()
    {
        foreach (var handler in Delegate.EnumerateInvocationList(Changed))
        {
            try
            {
                handler();
            }
            catch (Exception exception)
            {
                LogNotApplied(_logger, exception);
            }
        }
    }

    private void WarnIfExpired(Customer customer, DateTimeOffset now)
    {
        if (CustomerWarnings.OfExpiry(customer, now) is { } warning)
            LogAdmitsNobody(_logger, warning);
    }

    private void AwaitExpiries(CustomerList list, DateTimeOffset now)
    {
        var ends = list.All.SelectMany(customer => customer.Credentials).Select(credential => credential.Expires).OfType<DateTimeOffset>();
        DateTimeOffset[] coming = [.. ends.Where(end => end > now).Distinct().Order()];
        lock (_lock)
        {
            if (_isDisposed)
                return;
            _expiries?.Cancel();
            _expiries?.Dispose();
            _expiries = new();
            var replaced = _expiries.Token;
            ProcessLoop.Start("expiring customers' secrets", () => AnnounceExpiriesAsync(list, coming, replaced), _time, replaced);
        }
    }

    private async Task AnnounceExpiriesAsync(CustomerList list, DateTimeOffset[] ends, CancellationToken cancellationToken)
    {
        foreach (var end in ends)
        {
            await WallClock.WaitUntilAsync(end, _time, cancellationToken);
            RaiseChanged();
            foreach (var customer in _file is null ? [] : list.All.Where(customer => CustomerWarnings.EndOf(customer) == end))
                WarnIfExpired(customer, end);
        }
    }

    [LoggerMessage(2762, LogLevel.Information, "Loaded PicoCustomers. The rules for these customers are in force: {Count} in total.")]
    private static partial void LogLoaded(ILogger logger, int count);

    [LoggerMessage(2798, LogLevel.Warning, "{Warning}")]
    private static partial void LogAdmitsNobody(ILogger logger, string warning);

    [LoggerMessage(2770, LogLevel.Error, "Internal error after a change to the PicoCustomers; the new versions are in effect.")]
    private static partial void LogNotApplied(ILogger logger, Exception exception);
}
