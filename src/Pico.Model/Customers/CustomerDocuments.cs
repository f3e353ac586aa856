using System.Text.Json;
using Pico.Core;
using Pico.Core.Files;

namespace Pico.Model.Customers;

/// <summary>
/// Reads the documents of a customers file, in the format of <c>kubectl apply</c> and <c>kubectl get</c>.
/// A mistake affects only the customer whose document contains it, and never widens access.
/// </summary>
public static class CustomerDocuments
{
    private const string Head = $"apiVersion: {Customer.ApiVersion}, kind: {Customer.Kind} and metadata.name";

    /// <summary>The records of all documents. Throws <see cref="FormatException"/>, with lines and fields, if anything is wrong.</summary>
    public static IReadOnlyCollection<Customer> Read(IEnumerable<YamlDocument> documents) =>
        Read(documents, CustomerList.Empty) is var file && file.Error is null ? file.List.All : throw new FormatException(file.Error);

    /// <summary>Reads all documents. Invalid content is reported in the result, never thrown.</summary>
    /// <param name="documents">The file's documents.</param>
    /// <param name="known">The current records. None is deleted while a document lacks a valid name, since that document could be any customer's.</param>
    public static CustomersFile Read(IEnumerable<YamlDocument> documents, CustomerList known)
    {
        ArgumentNullException.ThrowIfNull(known);
        var customers = new Dictionary<string, (long Line, Customer Record)>(StringComparer.Ordinal);
        var nameless = new List<YamlDocument>();
        var ofForm = new List<string>();
        string? last = null;
        foreach (var document in Unpack(documents))
        {
            var name = NameOf(document.Value) is { } written && CustomerRules.IsName(written) ? written : null;
            if (document is { Mistake: { } mistake, Value.ValueKind: JsonValueKind.Null })
                ofForm.Add(mistake);
            else if (name is not null)
                customers[name] = (document.Line, Join(customers.GetValueOrDefault(name).Record, ReadRecord(name, document.Value)));
            else if (document.IsFragment && last is not null)
                customers[last] = (document.Line, InDoubt(customers[last].Record, "a --- line splits the customer's document in two: remove that line"));
            else
                nameless.Add(document);
            last = name;
        }

        foreach (var document in nameless)
        {
            if (FindHolder(document.Value, known) is { } name && !customers.ContainsKey(name))
                customers[name] = (document.Line, ReadRecord(name, document.Value));
        }

        var kept = nameless.Count == 0 ? [] : known.All.Where(customer => !customers.ContainsKey(customer.Name));
        var list = new CustomerList([.. customers.Values.Select(read => read.Record), .. kept]);
        var ofRecords =
            from read in customers.Values
            from problem in list.ProblemsOf(read.Record)
            orderby read.Line
            select $"line {read.Line}, customer {read.Record.Name}: {problem}";
        return new(list, [.. nameless.Select(ExplainNameless), .. ofForm, .. ofRecords], NamesAll: nameless.Count == 0);
    }

    /// <summary>Skips empty documents, and expands each Kubernetes <c>List</c> into its items.</summary>
    public static IEnumerable<YamlDocument> Unpack(IEnumerable<YamlDocument> documents) =>
        from document in documents
        where document.Value.ValueKind != JsonValueKind.Null || document.Mistake is not null
        let lists = Members(document.Value, "items").Where(items => items.ValueKind == JsonValueKind.Array).ToArray()
        from item in lists.Length > 0 ? lists.SelectMany(items => items.EnumerateArray()) : [document.Value]
        select document with { Value = item };

    /// <summary>
    /// The customer that a document describes, also if one of <c>apiVersion</c> and <c>kind</c> is mistyped; null if it is no customer's record.
    /// </summary>
    public static string? NameOf(JsonElement document)
    {
        var names = Members(document, "metadata").SelectMany(metadata => Members(metadata, "name")).DistinctBy(name => $"{name}").ToArray();
        return IsRecord(document) && names is [{ ValueKind: JsonValueKind.String or JsonValueKind.Number } only] ? $"{only}" : null;
    }

    private static bool IsRecord(JsonElement document) => $"{document.Member("kind")}" switch
    {
        Customer.Kind => true,
        "PicoEndpoint" => false,
        _ => $"{document.Member("apiVersion")}" == Customer.ApiVersion,
    };

    private static string ExplainNameless(YamlDocument document) => document.Mistake ?? (NameOf(document.Value) is { } name
        ? $"line {document.Line}: metadata.name is \"{FieldReader.Hide(name)}\": expected {CustomerRules.NameRule}"
        : $"line {document.Line}: expected a document with {Head}");

    // Identifies the customer by its secrets' hashes, so that an edit which revokes access applies even if it breaks the name.
    private static string? FindHolder(JsonElement document, CustomerList known)
    {
        var spec = document.Member("spec");
        var holders = CustomerRules.Read("any", spec).Credentials.SelectMany(credential => known.HoldersOf(credential.Sha256));
        return holders.Select(holder => holder.Name).Distinct().ToArray() is [var name] ? name : null;
    }

    private static Customer ReadRecord(string name, JsonElement document)
    {
        var customer = CustomerRules.Read(name, document.Member("spec")) with { Labels = LabelsOf(document) };
        if ($"{document.Member("apiVersion")}" != Customer.ApiVersion || $"{document.Member("kind")}" != Customer.Kind)
            customer = customer with { Problems = [.. customer.Problems, $"expected a document with {Head}"] };

        return FindDoubts(document).Aggregate(customer, InDoubt);
    }

    // Returns the record suspended and with the problem added, because the mistake may hide an access restriction.
    private static Customer InDoubt(Customer customer, string problem) =>
        customer with { IsSuspended = true, HasUnknownIds = true, Problems = [.. customer.Problems, problem] };

    private static IEnumerable<string> FindDoubts(JsonElement document)
    {
        foreach (var field in document.EnumerateObject())
        {
            if (field.Name is not ("apiVersion" or "kind" or "metadata" or "spec" or "status"))
                yield return $"{FieldReader.Hide(field.Name)} is not a top-level field: indent it under spec";
            else if (field.Name is "metadata" or "status" && Members(field.Value, "suspended").Any())
                yield return $"{field.Name}.suspended has no effect there: move it under spec";
        }

        if (FindRepeatedKey(document) is { } key)
            yield return $"{FieldReader.Hide(key)} appears twice: specify each key once, and separate documents with a --- line";
    }

    private static string? FindRepeatedKey(JsonElement value)
    {
        if (value.ValueKind == JsonValueKind.Array)
            return value.EnumerateArray().Select(FindRepeatedKey).FirstOrDefault(key => key is not null);
        if (value.ValueKind != JsonValueKind.Object)
            return null;
        var keys = new HashSet<string>(StringComparer.Ordinal);
        return value.EnumerateObject().Select(field => keys.Add(field.Name) ? FindRepeatedKey(field.Value) : field.Name).FirstOrDefault(key => key is not null);
    }

    // If a customer's two documents differ, the intent is unclear, so suspend the customer.
    private static Customer Join(Customer? first, Customer second)
    {
        const string Twice = "the customer is defined twice: use one document per customer";
        if (first is null)
            return second;
        var joined = second with { Problems = [.. first.Problems.Union(second.Problems).Union([Twice])] };
        return first.Equals(second) ? joined : joined with { IsSuspended = true, HasUnknownIds = true };
    }

    private static Dictionary<string, string> LabelsOf(JsonElement document)
    {
        var labels = new Dictionary<string, string>(StringComparer.Ordinal);
        if (document.Member("metadata").Member("labels") is { ValueKind: JsonValueKind.Object } written)
        {
            foreach (var label in written.EnumerateObject())
                labels[label.Name] = label.Value.ValueKind == JsonValueKind.String ? $"{label.Value}" : label.Value.GetRawText();
        }

        return labels;
    }

    private static IEnumerable<JsonElement> Members(JsonElement value, string name) =>
        value.ValueKind == JsonValueKind.Object ? value.EnumerateObject().Where(field => field.NameEquals(name)).Select(field => field.Value) : [];
}
