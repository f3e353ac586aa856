using System.Text.Json;
using System.Text.Json.Nodes;
using Pico.Agent.Endpoints;
using Pico.Configuration.Loading;
using Pico.Core;
using Pico.Model.Customers;
using Pico.Tunnel.Protocol;

namespace Pico.Cli.Invitations;

/// <summary>The record that <c>pico invite</c> prints: a new one, or an extended existing one. Mistakes throw <see cref="FormatException"/>.</summary>
internal sealed class CustomerDraft
{
    private const int HttpPort = 80;
    private const int SocksPort = 1080;

    private readonly string _customer;
    private readonly JsonObject _metadata;
    private readonly JsonObject _spec;

    private CustomerDraft(string customer, JsonObject metadata, JsonObject spec) => (_customer, _metadata, _spec) = (customer, metadata, spec);

    /// <summary>An empty record.</summary>
    public static CustomerDraft Create(string customer, string @namespace) => new(customer, new() { ["name"] = customer, ["namespace"] = @namespace }, []);

    /// <summary>The record of <paramref name="customer"/> among the documents of <paramref name="yaml"/>, without what the API server has added.</summary>
    public static CustomerDraft Find(string customer, string yaml)
    {
        var documents = YamlDocuments.Read(yaml);
        if (documents.FirstOrDefault(document => document.Mistake is not null).Mistake is { } mistake)
            throw new FormatException(mistake);
        var found = CustomerDocuments.Unpack(documents).FirstOrDefault(document => CustomerDocuments.NameOf(document.Value) == customer);
        if (found.Value.ValueKind == JsonValueKind.Undefined)
            throw new FormatException($"the --record file has no {Customer.Kind} named {customer}");
        CustomerDocuments.Read([found]);

        var metadata = JsonObject.Create(found.Value.GetProperty("metadata"))!;
        (metadata["annotations"] as JsonObject)?.Remove("kubectl.kubernetes.io/last-applied-configuration");
        foreach (var (key, value) in metadata.ToArray())
        {
            if (key is not ("name" or "namespace" or "labels" or "annotations") || value is JsonObject { Count: 0 })
                metadata.Remove(key);
        }

        return new(customer, metadata, JsonObject.Create(found.Value.GetProperty("spec"))!);
    }

    public void AddCredential(string hash, DateTimeOffset? expires)
    {
        var credential = new JsonObject { ["sha256"] = hash };
        if (expires is { } time)
            credential["expires"] = Timestamp.Format(time);
        ListOf("credentials").Add((JsonNode)credential);
    }

    /// <summary>Makes each credential expire within <paramref name="overlap"/>, and removes expired credentials.</summary>
    public void RetireCredentials(DateTimeOffset now, TimeSpan overlap)
    {
        var credentials = ListOf("credentials");
        foreach (var credential in credentials.OfType<JsonObject>().ToArray())
        {
            var end = Timestamp.TryParse($"{credential["expires"]}", out var expires) && expires < now + overlap ? expires : now + overlap;
            if (end <= now)
                credentials.Remove(credential);
            else
                credential["expires"] = Timestamp.Format(end);
        }
    }

    /// <summary>Adds a ServiceAccount to the clients, unless it is already listed.</summary>
    public void AddClient(string item)
    {
        if (!ListOf("clients").Any(other => $"{other}" == item))
            ListOf("clients").Add((JsonNode)item);
    }

    /// <summary>True if an entry has a port, and so a Service in Kubernetes.</summary>
    public bool HasServices => _spec["endpoints"] is JsonArray entries && entries.Any(entry => entry!["port"] is not null);

    /// <summary>The namespace of the record and its Services; null if it names none.</summary>
    public string? Namespace => _metadata["namespace"]?.ToString();

    /// <summary>Returns the peers in the <c>from</c> list of <paramref name="entry"/>, formatted by <see cref="PeerSpec"/>.</summary>
    public IEnumerable<string> PeersOf(CustomerEndpoint entry)
    {
        var from = _spec["endpoints"]![entry.Index]!["from"];
        return from is JsonArray { Count: > 0 } peers ? peers.Select(PeerSpec.Format) : [PeerSpec.Format(from)];
    }

    /// <summary>Adds the entry for <paramref name="endpoint"/>, whose ID is the entry's name. An existing entry keeps its port.</summary>
    /// <param name="endpoint">The service.</param>
    /// <param name="isPublic">True makes the entry public.</param>
    /// <param name="from">
    /// Who may connect to its Service (<see cref="PeerSpec"/>). If empty, it gets no port. <see cref="PeerSpec.Everyone"/> removes none of its current peers.
    /// </param>
    public void AddEndpoint(EndpointSpec endpoint, bool isPublic, IReadOnlyList<string> from)
    {
        var hasService = from.Count > 0;
        var isTcp = endpoint.Protocol == EndpointProtocol.Tcp;
        var entries = ListOf("endpoints");
        if (entries.FirstOrDefault(other => $"{other!["name"]}" == endpoint.Id) is not { } entry)
        {
            entry = new JsonObject { ["name"] = endpoint.Id };
            if (endpoint.Protocol != EndpointProtocol.Http || !hasService)
                entry["protocol"] = isTcp ? "TCP" : endpoint.Protocol == EndpointProtocol.Http ? "HTTP" : "H2C";
            entries.Add(entry);
        }
        else if (Read().Endpoints.FirstOrDefault(other => other.Name == endpoint.Id) is { Protocol: { } protocol } known && known.IsTcp != isTcp)
        {
            throw new FormatException($"the PicoCustomer defines {endpoint.Id} as {protocol}, which does not match {endpoint.Url}");
        }

        if (hasService)
            entry["port"] ??= PortOf(endpoint);
        if (isPublic)
            entry["public"] = true;
        if (from is not ([] or [PeerSpec.Everyone]))
            entry["from"] = new JsonArray([.. from.Select(PeerSpec.Parse)]);
    }

    /// <summary>The record as a server reads it.</summary>
    public Customer Read()
    {
        var customer = CustomerRules.Read(_customer, JsonElement.Parse(_spec.ToJsonString()));
        return customer.Problems.Count == 0
            ? customer
            : throw new FormatException($"the PicoCustomer would be invalid: {string.Join("; ", customer.Problems)}");
    }

    /// <summary>Returns the record as YAML. It begins with <c>---</c>, so that it can be appended to a customers file.</summary>
    public string ToYaml() => "---\n" + Invitation.Yaml(ToJson());

    /// <summary>The resource, as the API server takes it.</summary>
    public JsonObject ToJson() => new()
    {
        ["apiVersion"] = Customer.ApiVersion,
        ["kind"] = Customer.Kind,
        ["metadata"] = _metadata.DeepClone(),
        ["spec"] = _spec.DeepClone(),
    };

    private static int PortOf(EndpointSpec endpoint) =>
        endpoint.Target.Match(service => endpoint.Protocol == EndpointProtocol.Tcp ? service.Port : HttpPort, _ => SocksPort, _ => HttpPort);

    private JsonArray ListOf(string key) => (_spec[key] ??= new JsonArray()).AsArray();
}
