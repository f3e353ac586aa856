using System.Text.Json;
using Pico.Core.Endpoints;
using Pico.Core.Files;

namespace Pico.Model.Customers;

/// <summary>Validates and matches <c>clients</c>: the ServiceAccounts whose pods may reach a customer, an item or a PicoEndpoint.</summary>
public static class CustomerClients
{
    /// <summary>The maximum number of clients per record.</summary>
    public const int MaxItems = 100;

    /// <summary>The required format, for error messages.</summary>
    public const string Rule = "NAMESPACE/SERVICEACCOUNT or NAMESPACE/*, in lowercase, such as jobs/acme-sync";

    private const int MaxNamespace = 63;
    private const int MaxAccount = 253;

    /// <summary>True if <paramref name="text"/> follows <see cref="Rule"/>, with names that Kubernetes allows.</summary>
    public static bool IsItem(string text) =>
        text?.Split('/') is [var @namespace, { Length: <= MaxAccount } name]
        && IsNamespace(@namespace)
        && (name == "*" || name.Split('.').All(IsLabel));

    /// <summary>Reads the list in a PicoEndpoint's <paramref name="access"/>. An empty list admits nobody, and a blank one is an error.</summary>
    public static IReadOnlyList<string> ReadFrom(JsonElement access, string path, ICollection<string> problems)
    {
        ArgumentNullException.ThrowIfNull(problems);
        var found = new List<string>();
        var fields = new FieldReader(access, path, found);
        if (fields.Find(PolicyFields.ClientsKey) is null)
            found.Add($"{path}.clients is blank: specify a list such as [jobs/sync], or [] to admit no ServiceAccount");
        var items = fields.Texts(PolicyFields.ClientsKey, MaxItems, IsItem, Rule);
        found.ForEach(problems.Add);
        return items;
    }

    /// <summary>True if one of <paramref name="items"/> admits <paramref name="account"/>, which is <c>NAMESPACE/NAME</c>. Allocates nothing.</summary>
    public static bool Admit(IReadOnlyList<string> items, string account)
    {
        ArgumentNullException.ThrowIfNull(items);
        for (var i = 0; i < items.Count; i++)
        {
            if (items[i] == account || (items[i] is [.., '/', '*'] && account.AsSpan().StartsWith(items[i].AsSpan()[..^1])))
                return true;
        }

        return false;
    }

    /// <summary>True if Kubernetes allows <paramref name="text"/> as a namespace's name.</summary>
    internal static bool IsNamespace(string text) => text.Length <= MaxNamespace && IsLabel(text);

    private static bool IsLabel(string text) =>
        text is [not '-', ..] and [.., not '-'] && text.All(c => char.IsAsciiLetterLower(c) || char.IsAsciiDigit(c) || c == '-');
}
