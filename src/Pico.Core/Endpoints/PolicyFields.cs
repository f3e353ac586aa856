using System.Text.Json;
using Pico.Core.Files;

namespace Pico.Core.Endpoints;

/// <summary>Reads the fields that make an <see cref="EndpointPolicy"/>, in a PicoEndpoint and in an entry of a customer's record.</summary>
public static class PolicyFields
{
    /// <summary>The key of <c>access</c> that lists ServiceAccounts. It implies <c>token</c>. The caller of <see cref="Read"/> reads the list.</summary>
    public const string ClientsKey = "clients";

    private const string AccessKeys = "'token', 'basic', 'preflight', 'networks' or 'clients'";

    private static readonly string[] SessionKeys = ["type", "sessionName"];

    /// <summary>Returns the values of the field at <paramref name="path"/>, each with its own path, and adds errors to <paramref name="problems"/>.</summary>
    internal delegate List<(string Path, string Value)> Reader(JsonElement field, string path, List<string> problems);

    /// <summary>The names of the fields.</summary>
    public static IReadOnlyList<string> Names { get; } = Array.ConvertAll(SettingTable.All, setting => setting.Field);

    /// <summary>Builds a policy from the valid fields, and adds errors for the others to <paramref name="problems"/>.</summary>
    /// <param name="find">Returns a field by name; null if it is absent.</param>
    /// <param name="path">The path of the fields' parent, such as <c>spec</c>.</param>
    /// <param name="isTcp">True if the endpoint's protocol is TCP.</param>
    /// <param name="problems">Receives the validation errors.</param>
    public static EndpointPolicy Read(Func<string, JsonElement?> find, string path, bool isTcp, ICollection<string> problems)
    {
        ArgumentNullException.ThrowIfNull(find);
        ArgumentNullException.ThrowIfNull(problems);
        var (policy, found) = (EndpointPolicy.None, new List<string>());
        foreach (var setting in SettingTable.All)
        {
            foreach (var (place, value) in find(setting.Field) is { } field ? setting.Read(field, $"{path}.{setting.Field}", found) : [])
            {
                if (!policy.TrySet(setting.Name, value, out var changed, out var error))
                    found.Add($"{place}{error[setting.Name.Length..]}"); // replace the setting's name, which begins the error, with the field's path
                else if (isTcp && setting.RefuseForTcp(changed) is not null)
                    found.Add($"{place} applies only to HTTP, H2C and HTTPS: omit it when the protocol is TCP");
                else
                    policy = changed;
            }
        }

        // Redact the messages, because users mistakenly paste a token into the boolean access.token.
        foreach (var problem in found)
            problems.Add(Secrets.Hide(problem));
        return HasClients(find("access")) ? policy with { HasClients = true } : policy;
    }

    /// <summary>True if <paramref name="access"/> has the key <see cref="ClientsKey"/>, whatever its value.</summary>
    public static bool HasClients(JsonElement? access) => access is { ValueKind: JsonValueKind.Object } rules && rules.TryGetProperty(ClientsKey, out _);

    /// <summary>Reads a text, or a number as text.</summary>
    internal static List<(string Path, string Value)> ReadText(JsonElement field, string path, List<string> problems)
    {
        if (field.ValueKind is JsonValueKind.String or JsonValueKind.Number)
            return [(path, field.ToString())];
        if (field.ValueKind != JsonValueKind.Null)
            problems.Add($"{path} is {FieldReader.Hide(field.GetRawText())}: expected a string");
        return [];
    }

    /// <summary>Reads <c>sessionPersistence</c>, which configures sticky sessions in the Gateway API's format.</summary>
    internal static List<(string Path, string Value)> ReadSession(JsonElement field, string path, List<string> problems)
    {
        var fields = new FieldReader(field, path, problems);
        if (field.ValueKind == JsonValueKind.Null || !fields.Expect(SessionKeys))
            return [];
        var (type, name) = (fields.Text("type"), fields.Text("sessionName"));
        var text = (type ?? "Cookie") + (name is null ? "" : $":{name}");
        if (type is not (null or "Cookie" or "Header" or "Address"))
            problems.Add($"{path}.type is \"{type}\": expected Cookie, Header or Address");
        else if (type == "Address" && name is not null)
            problems.Add($"{path}.sessionName applies only to the Cookie and Header types: omit it when the type is Address");
        else if (!SessionRule.TryParse(text, out _))
            problems.Add($"{path}.sessionName is \"{name}\": expected "
                + (type == "Header" ? "a header defined by the service, such as mcp-session-id" : "1 to 128 letters, digits, '-', '_' and '.'"));
        else
            return [(path, text)];
        return [];
    }

    /// <summary>Reads <c>access</c>. An empty value is an error, because its author intended some restriction.</summary>
    internal static List<(string Path, string Value)> ReadAccess(JsonElement access, string path, List<string> problems)
    {
        if (access.ValueKind != JsonValueKind.Object || access.GetPropertyCount() == 0)
        {
            problems.Add($"{path} has no rules: set {AccessKeys}, or remove the field");
            return [];
        }

        var parts = new List<(string, string)>();
        foreach (var field in access.EnumerateObject())
        {
            var place = $"{path}.{field.Name}";
            if (field.Name == "networks")
                parts.AddRange(ReadNetworks(field.Value, place, problems).Select(network => (place, network)));
            else if (field.Name == ClientsKey)
                parts.Add((place, "token"));
            else if (field.Name is not ("token" or "basic" or "preflight"))
                problems.Add($"{place} is unknown: expected {AccessKeys}");
            else if (field.Value.ValueKind == JsonValueKind.True)
                parts.Add((place, field.Name));
            else if (field.Value.ValueKind != JsonValueKind.False)
                problems.Add($"{place} is {field.Value.GetRawText()}: expected true or false");
        }

        return parts;
    }

    private static List<string> ReadNetworks(JsonElement list, string path, List<string> problems)
    {
        if (list.ValueKind != JsonValueKind.Array || list.GetArrayLength() == 0)
        {
            problems.Add($"{path} is {list.GetRawText()}: specify a list such as [10.0.0.0/8], or omit it");
            return [];
        }

        var networks = new List<string>();
        foreach (var text in list.EnumerateArray().Select(item => item.ToString()))
        {
            if (AccessRule.TryParse(text, out var rule) && rule is { Networks: [_], NeedsToken: false, PassesPreflights: false })
                networks.Add(text);
            else
                problems.Add($"{path} has \"{text}\": {AccessRule.FindMistypedNetwork(text) ?? "specify an address or a network, such as 10.0.0.0/8"}");
        }

        return networks;
    }
}
