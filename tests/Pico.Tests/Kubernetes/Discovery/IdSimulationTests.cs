using System.Text.Json.Nodes;
using k8s.Models;
using Pico.Kubernetes.Discovery;
using Pico.Kubernetes.Resources;

namespace Pico.Tests.Kubernetes.Discovery;

/// <summary>
/// The rule, in a random order of steps: three servers with late watches, writes that are lost or unconfirmed, restarts,
/// and PicoEndpoints that come and go in every namespace.
/// </summary>
public sealed class IdSimulationTests
{
    private static readonly string[] Teams = ["a", "b", "c"];

    private readonly Random _random = TestSeed.CreateRandom();
    private readonly List<IdRegistry> _versions = [];
    private readonly Dictionary<string, string> _admitted = [];
    private readonly List<JsonObject> _inFlight = [];
    private Server[] _servers = [];
    private int _conflicts;

    [Fact]
    public void EachId_IsEverAdmittedForOneNamespace_AndGetsOneOnceTheApiServerWorks()
    {
        for (var run = 0; run < 200; run++)
        {
            _versions.Clear();
            _admitted.Clear();
            _inFlight.Clear();
            Store([]);
            _servers = [new(), new(), new()];
            for (var step = 0; step < 400; step++)
                Step(_random.Next(_servers.Length), $"id-{_random.Next(12)}", Teams[_random.Next(Teams.Length)]);
            AssertSettles();
        }

        Assert.True(_conflicts > 0);
    }

    private void Step(int number, string id, string team)
    {
        var server = _servers[number];
        switch (_random.Next(20))
        {
            case < 6:
                Register(server, id, team);
                break;
            case < 10:
                Watch(server, _random.Next(server.Seen, _versions.Count));
                break;
            case < 13:
                Send(server);
                break;
            case < 16 when _inFlight.Count > 0:
                Arrive(_random.Next(_inFlight.Count));
                break;
            case 16 when _inFlight.Count > 0:
                _inFlight.RemoveAt(0);
                break;
            case 17:
                server.Requests.Fail("the API server is away"); // its write may still arrive
                break;
            case 18:
                server.ToggleResource(id, team);
                break;
            case 19:
                _servers[number] = new();
                break;
        }
    }

    private void AssertSettles()
    {
        var server = _servers[0] = new();
        string[] ids = [.. Enumerable.Range(0, 12).Select(number => $"id-{number}")];
        for (var round = 0; round < 2; round++)
        {
            Watch(server, _versions.Count - 1);
            foreach (var id in ids)
                Array.ForEach(Teams, team => Register(server, id, team));
            Send(server);
            if (_inFlight.Count > 0)
                Arrive(_inFlight.Count - 1);
        }

        Assert.Empty(server.Requests.All);
        Assert.All(ids, id => Assert.Equal(_admitted[id], _versions[^1].Find(id)!.Value));
    }

    private void Register(Server server, string id, string team)
    {
        var owner = server.Index.Owner(id)?.Key.Namespace;
        if (server.Index.NamespacesOf(id) is null)
        {
            if (server.Index.Record is not null && (owner ?? team) == team)
                server.Requests.Add(id, team, isAdmitted: false);
            return;
        }

        if (server.Index.Excludes(id, team))
            return;
        _admitted.TryAdd(id, team);
        Assert.Equal(_admitted[id], team);
        Assert.Equal(team, owner ?? team); // no other namespace's PicoEndpoint displaces it
    }

    private void Watch(Server server, int version)
    {
        server.Seen = version;
        server.Index.NoteRecord(_versions[version]);
        server.Requests.Settle(_versions[version]);
    }

    private void Send(Server server)
    {
        if (server.Index.Record is not { } record)
            return;
        var edit = new IdRegistryEdit(record);
        foreach (var request in server.Requests.All)
            Assert.True(edit.TryAdd(request.Id, request.Namespace, static _ => true));
        if (!edit.IsEmpty)
            _inFlight.Add(edit.ToPatch());
    }

    private void Arrive(int number)
    {
        var patch = _inFlight[number];
        _inFlight.RemoveAt(number);
        if ((string?)patch["metadata"]?["resourceVersion"] is { } expected && expected != _versions[^1].Version)
        {
            _conflicts++;
            return;
        }

        var data = _versions[^1].Entries.ToDictionary(entry => entry.Id, entry => entry.Value);
        foreach (var (id, value) in patch["data"]!.AsObject())
            data[id] = (string)value!;
        Store(data);
    }

    private void Store(Dictionary<string, string> data) =>
        _versions.Add(new(new V1ConfigMap { Metadata = new() { Name = "pico-ids", ResourceVersion = $"{_versions.Count}" }, Data = data }));

    private sealed class Server
    {
        private readonly Dictionary<(string Id, string Team), PicoEndpoint> _resources = [];

        public EndpointIndex Index { get; } = new("pico");

        public IdRequests Requests { get; } = new();

        public int Seen { get; set; }

        public void ToggleResource(string id, string team)
        {
            if (_resources.Remove((id, team), out var former))
            {
                Index.Note(former, null);
                return;
            }

            _resources[(id, team)] = new()
            {
                Metadata = new() { Name = id, NamespaceProperty = team },
                Spec = new() { EndpointId = id, Port = 80, Selector = new() { MatchLabels = new Dictionary<string, string> { ["app"] = "web" } } },
            };
            Index.Note(null, _resources[(id, team)]);
            Assert.True(Index.Owner(id) is not null || Index.Excludes(id, team));
        }
    }
}
