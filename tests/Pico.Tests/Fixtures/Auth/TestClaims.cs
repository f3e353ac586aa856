using System.Collections.Concurrent;
using Pico.Options.Endpoints;
using Pico.Server.Auth.Ownership;

namespace Pico.Tests.Fixtures.Auth;

/// <summary>Who has which endpoint, as a test says.</summary>
internal sealed class TestClaims : IEndpointClaims, IRemoteEndpoints
{
    private readonly ConcurrentDictionary<string, string> _owners = new(StringComparer.OrdinalIgnoreCase);
    private readonly ConcurrentDictionary<string, EndpointPolicy> _policies = new(StringComparer.OrdinalIgnoreCase);
    private readonly ConcurrentDictionary<string, RemoteEndpoint> _remotes = new(StringComparer.OrdinalIgnoreCase);
    private TaskCompletionSource _known = Completed();

    public event Action<string>? Changed;

    public Task Known => _known.Task;

    public IRemoteEndpoints Remotes => this;

    public bool AreRead => true;

    public bool AreDenied => false;

    public IEnumerable<string> Ids => _remotes.Keys;

    public bool IsKnown
    {
        set => _known = value ? Completed() : new TaskCompletionSource();
    }

    /// <summary>Nothing can be said for now.</summary>
    public bool IsBroken { get; set; }

    public string? OwnerOf(string endpointId) => IsBroken ? throw new InvalidOperationException("broken") : _owners.GetValueOrDefault(endpointId);

    /// <summary>The endpoint whose policy cannot be read; null for none.</summary>
    public string? BrokenPolicy { get; set; }

    public EndpointPolicy PolicyOf(string endpointId) =>
        endpointId == BrokenPolicy ? throw new InvalidOperationException("broken") : _policies.GetValueOrDefault(endpointId, EndpointPolicy.None);

    public void Declare(string endpointId, string settings)
    {
        Assert.True(EndpointPolicy.TryParse(settings, out var policy, out var error), error);
        _policies[endpointId] = policy;
        Changed?.Invoke(endpointId);
    }

    public void Claim(string endpointId, string? @namespace)
    {
        if (@namespace is null)
            _owners.TryRemove(endpointId, out _);
        else
            _owners[endpointId] = @namespace;
        Changed?.Invoke(endpointId);
    }

    public RemoteEndpoint? Find(string endpointId) => _remotes.GetValueOrDefault(endpointId);

    public void SetRemote(string endpointId, RemoteEndpoint remote)
    {
        _remotes[endpointId] = remote;
        Claim(endpointId, "pico");
    }

    public Task RunAsync(CancellationToken stop) => Task.CompletedTask;

    private static TaskCompletionSource Completed()
    {
        var source = new TaskCompletionSource();
        source.SetResult();
        return source;
    }
}
