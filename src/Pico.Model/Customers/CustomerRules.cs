using System.Buffers;
using System.Text.Json;
using Pico.Core;
using Pico.Core.Customers;
using Pico.Core.Endpoints;
using Pico.Core.Files;

namespace Pico.Model.Customers;

/// <summary>
/// Parses and validates a customer's record from the customers file or Kubernetes, without side effects. Validation fails closed.
/// An invalid list item is omitted, and the record is suspended if <c>suspended</c> is ambiguous or a restriction is misplaced.
/// </summary>
public static class CustomerRules
{
    /// <summary>The maximum number of credentials per record.</summary>
    public const int MaxCredentials = 16;

    /// <summary>The maximum number of endpoints per record.</summary>
    public const int MaxEndpoints = 64;

    /// <summary>The required format of a customer's name.</summary>
    public const string NameRule = "1 to 61 lowercase letters, digits and hyphens, starting and ending with a letter or digit";

    /// <summary>The required format of an entry's name. Hyphens are forbidden so that two records never produce the same endpoint ID.</summary>
    public const string EntryNameRule = "lowercase letters and digits, without hyphens";

    /// <summary>The maximum length of an endpoint ID.</summary>
    public const int MaxIdLength = 63;

    private static readonly SearchValues<char> LettersAndDigits = SearchValues.Create("abcdefghijklmnopqrstuvwxyz0123456789");
    private static readonly SearchValues<char> LabelChars = SearchValues.Create("abcdefghijklmnopqrstuvwxyz0123456789-");
    private static readonly string[] SpecKeys = ["credentials", "endpoints", "clients", "suspended"];
    private static readonly string[] CredentialKeys = ["sha256", "expires"];
    private static readonly string[] EntryKeys = ["name", "protocol", "port", "public", "from", .. PolicyFields.Names];

    /// <summary>What an entry's <c>protocol</c> may be.</summary>
    public static IReadOnlyList<string> Protocols { get; } = ["HTTP", "H2C", "HTTPS", "H2", "TCP"];

    /// <summary>True if <paramref name="name"/> follows <see cref="NameRule"/>.</summary>
    public static bool IsName(ReadOnlySpan<char> name) =>
        name is [not '-', ..] and [.., not '-'] && name.Length <= MaxIdLength - 2 && !name.ContainsAnyExcept(LabelChars);

    /// <summary>Reads the record of the customer <paramref name="name"/> from its <paramref name="spec"/>. Invalid content never throws.</summary>
    public static Customer Read(string name, JsonElement spec)
    {
        ArgumentNullException.ThrowIfNull(name);
        var problems = new List<string>();
        var fields = new FieldReader(spec, "spec", problems);
        if (!IsName(name))
            problems.Add($"metadata.name is \"{FieldReader.Hide(name)}\": expected {NameRule}");
        if (problems.Count > 0 || !fields.Expect(SpecKeys))
            return new(name, [], [], IsSuspended: false) { Problems = problems, HasUnknownIds = true };

        var hasUnknownKey = problems.Count > 0; // perhaps a typo such as "suspend" or "endpoint"
        var isSuspended = (fields.Switch("suspended") ?? true) || hasUnknownKey;
        var customer = new Customer(name, [], [], isSuspended) { Problems = problems, HasUnknownIds = hasUnknownKey };
        customer = ReadEndpoints(ReadCredentials(customer, fields, problems), fields, problems);
        customer = customer with { Clients = fields.Texts("clients", CustomerClients.MaxItems, CustomerClients.IsItem, CustomerClients.Rule) };
        return problems.Count > 0 && spec.EnumerateObject().Any(field => HasSuspension(field.Value)) ? customer with { IsSuspended = true } : customer;
    }

    /// <summary>True if <paramref name="name"/> follows <see cref="EntryNameRule"/>.</summary>
    internal static bool IsEntryName(string name) => name.Length > 0 && !name.AsSpan().ContainsAnyExcept(LettersAndDigits);

    /// <summary>Reads an entry's name as it is written, and reports it if it is invalid.</summary>
    internal static string ReadEntryName(FieldReader fields)
    {
        var name = fields.Find("name") is { ValueKind: JsonValueKind.String or JsonValueKind.Number } written ? written.ToString() : "";
        if (!IsEntryName(name))
            fields.Refuse<string>("name", EntryNameRule);
        return name;
    }

    // Finds a "suspended" that was indented too far, and so became a field of the preceding item.
    private static bool HasSuspension(JsonElement value) => value.ValueKind switch
    {
        JsonValueKind.Array => value.EnumerateArray().Any(HasSuspension),
        JsonValueKind.Object => value.EnumerateObject().Any(field => field.Name.StartsWith("suspend", StringComparison.Ordinal) || HasSuspension(field.Value)),
        _ => false,
    };

    private static Customer ReadCredentials(Customer customer, FieldReader spec, List<string> problems)
    {
        var credentials = new List<CustomerCredential>();
        var wrong = new HashSet<string>(StringComparer.Ordinal);
        foreach (var fields in spec.Items("credentials", MaxCredentials))
        {
            var before = problems.Count;
            // A stray YAML hyphen makes "expires" a separate item, so the secret would never expire. Suspend the customer instead.
            if (fields.HasWithout("expires", key: "sha256"))
                customer = customer with { IsSuspended = true };
            if (!fields.Expect(CredentialKeys))
                continue;
            var hash = fields.Find("sha256")?.ToString().ToLowerInvariant() ?? "";
            if (!CustomerSecret.IsHash(hash))
                fields.Refuse<string>("sha256", $"the SHA-256 of the secret as {CustomerSecret.Digits} hexadecimal digits, as printed by 'pico invite'");
            var credential = new CustomerCredential(hash, ReadTime(fields, "expires"));
            var twin = credentials.Find(other => other.Sha256 == hash);
            if (problems.Count > before || (twin is not null && twin != credential))
                wrong.Add(hash);
            if (twin is not null)
                problems.Add($"{fields.Path}.sha256 appears twice: remove one");
            if (problems.Count == before)
                credentials.Add(credential);
        }

        return customer with { Credentials = credentials.FindAll(credential => !wrong.Contains(credential.Sha256)) };
    }

    private static DateTimeOffset? ReadTime(FieldReader fields, string name) =>
        fields.Text(name) is not { } text ? null
        : Timestamp.TryParse(text, out var time) ? time
        : fields.Refuse<DateTimeOffset?>(name, Timestamp.Rule);

    private static Customer ReadEndpoints(Customer customer, FieldReader spec, List<string> problems)
    {
        var endpoints = new List<CustomerEndpoint>();
        var wrongIds = new List<string>();
        var ofList = problems.Count;
        var items = spec.Items("endpoints", MaxEndpoints);
        var hasUnknownIds = customer.HasUnknownIds || problems.Count > ofList;
        foreach (var (index, fields) in items.Index())
        {
            var before = problems.Count;
            // A stray YAML hyphen makes "access" a separate item, so the endpoint would lose its restriction. Suspend the customer instead.
            if (fields.HasWithout("access", key: "name"))
                customer = customer with { IsSuspended = true };
            var endpoint = fields.Expect(EntryKeys) ? ReadEndpoint(customer.Name, fields, problems) with { Index = index } : null;
            if (endpoint is null || !IsEntryName(endpoint.Name))
            {
                hasUnknownIds = true;
                continue;
            }

            var twin = endpoints.Find(other => other.Name == endpoint.Name);
            if (problems.Count > before || (twin is not null && twin with { Index = index } != endpoint))
                wrongIds.Add(endpoint.Id);
            if (twin is not null)
                problems.Add($"{fields.Path}.name \"{endpoint.Name}\" is a duplicate: give each entry a unique name");
            if (problems.Count == before)
                endpoints.Add(endpoint);
        }

        return customer with { Endpoints = endpoints.FindAll(endpoint => !wrongIds.Contains(endpoint.Id)), WrongIds = wrongIds, HasUnknownIds = hasUnknownIds };
    }

    private static CustomerEndpoint ReadEndpoint(string customer, FieldReader fields, List<string> problems)
    {
        var name = ReadEntryName(fields);
        var id = $"{customer}-{name}";
        if (IsEntryName(name) && id.Length > MaxIdLength)
            fields.Refuse<string>("name", $"a shorter name, because the endpoint ID {customer}-NAME is limited to {MaxIdLength} characters");

        var port = fields.Number("port", ushort.MaxValue);
        var protocol = fields.Text("protocol") ?? (port is null ? null : "HTTP");
        if (protocol is not null && !Protocols.Contains(protocol))
            fields.Refuse<string>("protocol", $"one of {string.Join(", ", Protocols)}");
        var hasFrom = fields.Find("from") is not null;
        if (hasFrom && fields.Find("port") is null)
            problems.Add($"{fields.Path}.from applies to a Service, but this entry has none: set 'port', or remove 'from'");

        return new(name, id)
        {
            Protocol = protocol,
            Port = port,
            HasFrom = hasFrom,
            IsPublic = fields.Switch("public") ?? false,
            Policy = fields.HasAny(PolicyFields.Names) ? ReadPolicy(fields, isTcp: protocol == "TCP", problems) : EndpointPolicy.None,
        };
    }

    private static EndpointPolicy ReadPolicy(FieldReader fields, bool isTcp, List<string> problems)
    {
        var policy = PolicyFields.Read(fields.Raw, fields.Path, isTcp, problems);
        if (policy.Host == EndpointPolicy.Local || policy.Origin == EndpointPolicy.Local)
            problems.Add(
                $"{fields.Path}: only the agent can resolve 'local': set explicit hostHeader and origin values, or set them in the agent's config file");
        if (policy.HasClients)
            problems.Add($"{fields.Path}.access.clients applies only to a PicoEndpoint: list the ServiceAccounts in spec.clients instead");
        if (policy.Check(isHttp: true) is { } problem)
            problems.Add($"{fields.Path}: {problem}");
        return policy;
    }
}
