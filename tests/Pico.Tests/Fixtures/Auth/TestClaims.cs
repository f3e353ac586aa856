using System.Collections.Concurrent;
using Pico.Core.Endpoints;
using Pico.Model.Catalog;

namespace Pico.Tests.Fixtures.Auth;

/// <summary>Who has which endpoint, as a test says.</summary>
internal sealed class TestClaims : IEndpointClaims
{
    private readonly ConcurrentDictionary<string, string> _owners = new(StringComparer.OrdinalIgnoreCase);
    private readonly ConcurrentDictionary<string, EndpointPolicy> _policies = new(StringComparer.OrdinalIgnoreCase);
    private readonly ConcurrentDictionary<string, RemoteEndpoint> _remotes = new(StringComparer.OrdinalIgnoreCase);
    private readonly ConcurrentDictionary<string, string[]> _clients = new(StringComparer.OrdinalIgnoreCase);
    private TaskCompletionSource _known = Completed();

    public event Action<string>? Changed;

    public event Action<string>? Released;

    public Task Known => _known.Task;

    public string? WhyUnknown => null;

    public IIdRegistry? Registry => null;

    public bool HasReadRemotes => true;

    public IEnumerable<string> RemoteIds => _remotes.Keys;

    public bool IsKnown
    {
        set => _known = value ? Completed() : new TaskCompletionSource();
    }

    /// <summary>Nothing can be said for now.</summary>
    public bool IsBroken { get; set; }

    /// <summary>The endpoint whose policy cannot be read; null for none.</summary>
    public string? BrokenPolicy { get; set; }

    public EndpointClaim Find(ReadOnlySpan<char> endpointId)
    {
        if (IsBroken || endpointId.SequenceEqual(BrokenPolicy ?? " "))
            throw new InvalidOperationException("broken");
        var (owner, policy) = (Get(_owners, endpointId), Get(_policies, endpointId));
        return owner is null && policy is null
            ? EndpointClaim.None
            : new(owner, policy ?? EndpointPolicy.None, Get(_remotes, endpointId)) { Clients = Get(_clients, endpointId) ?? [] };
    }

    public void Declare(string endpointId, string settings)
    {
        Assert.True(EndpointPolicy.TryParse(settings, out var policy, out var error), error);
        _policies[endpointId] = policy;
        Changed?.Invoke(endpointId);
    }

    public void ListClients(string endpointId, params string[] clients)
    {
        _clients[endpointId] = clients;
        _policies[endpointId] = new() { Access = new() { NeedsToken = true }, HasClients = true };
        Changed?.Invoke(endpointId);
    }

    public void Claim(string endpointId, string? @namespace)
    {
        if (@namespace is not null)
            _owners[endpointId] = @namespace;
        else if (_owners.TryRemove(endpointId, out _))
            Released?.Invoke(endpointId);
        Changed?.Invoke(endpointId);
    }

    public void SetRemote(string endpointId, RemoteEndpoint remote)
    {
        _remotes[endpointId] = remote;
        Claim(endpointId, "pico");
    }

    public Task RunAsync(CancellationToken stop) => Task.CompletedTask;

    private static T? Get<T>(ConcurrentDictionary<string, T> values, ReadOnlySpan<char> endpointId)
        where T : class => values.GetAlternateLookup<ReadOnlySpan<char>>().TryGetValue(endpointId, out var value) ? value : null;

    private static TaskCompletionSource Completed()
    {
        var source = new TaskCompletionSource();
        source.SetResult();
        return source;
    }
}
