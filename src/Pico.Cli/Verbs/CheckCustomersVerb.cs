using Pico.Cli.Settings;
using Pico.Configuration.Commands;
using Pico.Configuration.Loading;
using Pico.Model.Customers;
using Pico.Options.Definitions;

namespace Pico.Cli.Verbs;

/// <summary><c>pico check-customers</c>: reads a customers file as a server does, and names every mistake before a server sees it.</summary>
internal static class CheckCustomersVerb
{
    public static Verb Create() => new Verb<Settings>(
        new VerbText
        {
            Name = "check-customers",
            Summary = "Validate a customers file before a server reads it.",
            Details =
                "Validates a file for upstream.auth.customers-file, and prints each error with its line number and effect on the "
                + "PicoCustomer. Warns if the file has no PicoCustomers, or if all of a customer's secrets have expired. Exit code: 0 if the file is valid, 1 "
                + "if a PicoCustomer has an error, 2 if a server would not start with the file.",
            Examples =
            [
                ("Validate an edit, and apply it only if it passes", "pico check-customers customers.new && mv customers.new customers.yaml"),
                ("Check the file in a commit", "git show main:customers.yaml | pico check-customers -"),
            ],
            Docs = "docs/manage-customers.md",
        },
        () => new OptionSet<Settings>(),
        (settings, context) => Task.FromResult(Run(settings.File, context)))
        .Argument("file", TokenTypes.NewFile, s => s.File, (s, v) => s.File = v, "The customers file, or '-' for standard input.");

    private static int Run(string path, VerbContext context)
    {
        CustomersFile file;
        try
        {
            file = CustomerDocuments.Read(YamlDocuments.Read(InputText.Read(path)), CustomerList.Empty);
        }
        catch (Exception e) when (e is FormatException or IOException or UnauthorizedAccessException)
        {
            return context.Fail(e.Message, ExitCode.Usage);
        }

        foreach (var line in file.Mistakes.Concat(file.List.All.OrderBy(customer => customer.Name, StringComparer.Ordinal).SelectMany(Consequences)))
            context.Out.WriteLine(ConsoleText.Printable(line));
        var name = path == "-" ? "the input" : path;
        if (!file.NamesAll)
            return context.Fail(
                $"a server would not start with {name}, and a running server would keep any PicoCustomers that were removed from the file", ExitCode.Usage);
        var warnings = Warnings(file.List, TimeProvider.System.GetUtcNow());
        foreach (var warning in warnings)
            context.Warn(ConsoleText.Printable(warning));
        if (file.Mistakes.Count > 0)
            return context.Fail($"{name} has errors; a server would apply the rest of the file");

        var customers = file.List.All;
        var (suspended, endpoints) = (customers.Count(customer => customer.IsSuspended), customers.Sum(customer => customer.Endpoints.Count));
        var verdict = warnings.Length == 0 ? "is valid" : "has no errors, but see the warnings";
        context.Out.WriteLine($"{name} {verdict}. Customers: {customers.Count}, suspended: {suspended}, endpoints: {endpoints}.");
        return ExitCode.Clean;
    }

    private static string[] Warnings(CustomerList list, DateTimeOffset now) => list.All.Count == 0
        ? [CustomerWarnings.NoRecord]
        : [.. list.All.Select(customer => CustomerWarnings.OfExpiry(customer, now)).OfType<string>().Order(StringComparer.Ordinal)];

    private static IEnumerable<string> Consequences(Customer customer)
    {
        if (customer is { Problems.Count: > 0, IsSuspended: true })
            return [$"{customer.Name} would be suspended."];
        if (customer is { Problems.Count: > 0, Credentials: [] })
            return [$"{customer.Name} would reject all agents."];
        return customer.WrongIds.Select(id => $"{id} would reject all clients.");
    }

    private sealed class Settings
    {
        public string File { get; set; } = "";
    }
}
