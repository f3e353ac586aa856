using System.Text.Json.Nodes;
using Pico.Agent.Endpoints;
using Pico.Cli.Invitations;
using Pico.Cli.Settings;
using Pico.Cli.Tokens;
using Pico.Configuration.Commands;
using Pico.Core.Customers;
using Pico.Core.Files;
using Pico.Model.Customers;

namespace Pico.Cli.Verbs;

/// <summary><c>pico invite</c>: the file for a customer, and the record that admits it.</summary>
internal static class InviteVerb
{
    private const string Acme = "pico invite acme db/tcp://10.0.0.5:5432";

    /// <summary>Creates the CLI command.</summary>
    public static Verb Create() => new Verb<InviteSettings>(
        new VerbText
        {
            Name = "invite",
            Summary = "Connect a customer: write its invitation, and print its PicoCustomer.",
            Details =
                "Generates a secret and writes it to an invitation file, which tells the customer what becomes reachable and how to install the agent. "
                + "Prints a PicoCustomer, which holds only the secret's hash: apply it in Kubernetes, or append it to the servers' "
                + "upstream.auth.customers-file. Deleting the PicoCustomer disconnects the customer. The command itself contacts no server. On standard "
                + "error it lists the access that this grants: each Service, who can use it without a token, and each earlier secret that stays valid.",
            Examples =
            [
                ("For the pods of one ServiceAccount", $"{Acme} --server wss://agents.example.com --client jobs/acme-sync | kubectl apply -f -"),
                ("With a Service that every pod may use", $"{Acme} --server wss://agents.example.com --from '*' | kubectl apply -f -"),
                ("Without Kubernetes", $"{Acme} --server wss://agents.example.com >> customers.yaml"),
                ("With a Service for the pods of one namespace", $"{Acme} --server wss://agents.example.com --from shop"),
                ("For an application: JSON output, and no file", $"{Acme} --server wss://agents.example.com --output json"),
                ("Add a service, keeping the same secret", "pico invite acme web/localhost:4000 --record acme-record.yaml --keep-secret"),
                ("Allow another ServiceAccount", "pico invite acme --record acme-record.yaml --keep-secret --client reports/nightly"),
                ("Write a new secret to acme.token", "kubectl -n pico get pcu acme -o yaml | pico invite acme --record - --new-secret | kubectl apply -f -"),
                ("The server has a private certificate", $"{Acme} --server wss://agents.example.com --ca-file ca.pem"),
                ("The customer generates the secret, and runs Docker Compose", $"{Acme} --server wss://agents.example.com --own-secret --for compose"),
                ("Add the hash that the customer sent", "pico invite acme --record acme-record.yaml --sha256 \"$HASH\""),
            ],
            Docs = "docs/connect-a-customer.md",
        },
        () => InviteSettings.Definitions,
        RunAsync)
        .Argument("customer", InviteSettings.Name, s => s.Customer, (s, v) => s.Customer = v, "The customer's name, used as the prefix of its endpoint IDs.")
        .ListArgument("endpoints");

    // Print the record last, in one piece. If the secret's file cannot be written, a pipe to kubectl then has nothing to apply.
    private static async Task<int> RunAsync(InviteSettings settings, VerbContext context)
    {
        try
        {
            var isJson = WantsJson(settings, context);
            var secret = settings.MakesFile && !settings.HasOwnSecret ? CustomerSecret.Create() : null;
            var hash = secret is null ? settings.Hash : CustomerSecret.Hash(secret);
            var draft = settings.Record.Length == 0
                ? CustomerDraft.Create(settings.Customer, settings.Namespace)
                : CustomerDraft.Find(settings.Customer, InputText.Read(settings.Record));
            var known = settings.KeepsSecret ? draft.Read().Endpoints : [];
            Change(draft, settings, hash, context);
            var customer = draft.Read();
            var file = settings.MakesFile ? ComposeFile(settings, secret, context) : null;
            var addition = settings.KeepsSecret && settings.Endpoints.Count > 0 ? FileAddition.Of(settings.AgentEndpoints, settings.Form) : null;
            if (file is not null && (!isJson || settings.Out.Length > 0))
                await WriteFileAsync(file, settings, secret, context);
            context.Out.Write(isJson ? Json(draft, customer, secret, file, addition) : draft.ToYaml());
            ReportWhatOpens(draft, customer, hash, settings, context);
            WarnOfEntries(customer, settings, context);
            if (addition is not null && !isJson)
                ReportWhatToAdd(addition, known, settings, context);
            return ExitCode.Clean;
        }
        catch (FormatException e)
        {
            return context.Fail(e.Message, ExitCode.Usage);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return context.Fail(e.Message);
        }
    }

    private static void Change(CustomerDraft draft, InviteSettings settings, string hash, VerbContext context)
    {
        if (settings.ReplacesSecret)
            draft.RetireCredentials(TimeProvider.System.GetUtcNow(), settings.Overlap);
        if (hash.Length > 0)
            draft.AddCredential(hash, settings.Lifetime > TimeSpan.Zero ? TimeProvider.System.GetUtcNow() + settings.Lifetime : null);
        var hadServices = draft.HasServices;
        foreach (var client in settings.Clients)
            draft.AddClient(client);
        foreach (var endpoint in settings.Endpoints)
            draft.AddEndpoint(endpoint, settings.Public.Contains(endpoint.Id), settings.From);
        // Kubernetes refuses a Service whose name begins with a digit.
        // If such a record already had a port, it must come from a customers file and not from Kubernetes, so it needs no check.
        if (!hadServices && draft.HasServices && !char.IsAsciiLetter(settings.Customer[0]))
            RefuseServiceName($"{settings.Customer}-{settings.Endpoints[0].Id}", context);
    }

    // Throws, or just warns if the output goes to a file. A customers file allows a name with a leading digit.
    private static void RefuseServiceName(string service, VerbContext context)
    {
        var problem = $"Kubernetes would reject the PicoCustomer, because the Service name {service} must begin with a letter. "
            + "Rename the customer, or omit --from (Services are not needed if you use a customers file)";
        if (context.Out != Console.Out || !StandardStreams.IsOutputAFile())
            throw new FormatException(problem);
        context.Warn(problem);
    }

    private static void ReportWhatOpens(CustomerDraft draft, Customer customer, string newHash, InviteSettings settings, VerbContext context)
    {
        var secrets = CustomerSummary.OfEarlierSecrets(customer, newHash, TimeProvider.System.GetUtcNow()).ToList();
        if (secrets.Count == 0 && settings.ReplacesSecret)
            secrets.Add("Only the new secret works.");
        context.Error.WriteLine("Once the PicoCustomer is applied:");
        foreach (var line in CustomerSummary.OfEntries(draft, customer).Concat(CustomerSummary.OfClients(customer, settings.AgentEndpoints)).Concat(secrets))
            context.Error.WriteLine($"  {ConsoleText.Printable(line)}");
        if (settings is { HasNoServices: false, From: [], Endpoints: not [] } && CustomerSummary.HasEntryOnlyForTokens(customer))
            context.Error.WriteLine("To let pods connect without a token, use --client NAMESPACE/SERVICEACCOUNT, or --from NAMESPACE for a Service.");
        if (secrets.Count > 0 && settings.MakesFile && !settings.ReplacesSecret)
            context.Warn("to expire the earlier secrets, use --new-secret; to change only the endpoints or clients, use --keep-secret");
        if (secrets.Count == 0 && settings.KeepsSecret)
            context.Warn($"{customer.Name} has no valid secret, so no agent can connect; create one with --new-secret");
        if (customer.IsSuspended)
            context.Warn($"{customer.Name} is suspended, so its secrets are currently rejected");
    }

    private static void WarnOfEntries(Customer customer, InviteSettings settings, VerbContext context)
    {
        foreach (var entry in customer.Endpoints.Where(entry => settings.Clients.Count > 0 && entry.Port is not null))
            context.Warn($"the clients list does not protect the Service of {entry.Id}; to remove that Service, delete its port from the PicoCustomer");

        var named = settings.Clients.Count > 0 ? [] : settings.AgentEndpoints;
        var withService = named.Where(endpoint => customer.Endpoints.Any(entry => entry.Id == endpoint.Id && entry.Port is not null));
        foreach (var endpoint in withService)
        {
            if (settings.HasNoServices)
                context.Warn($"existing endpoints keep their Services; to remove the Service for {endpoint.Id}, delete its port from the PicoCustomer");
            else if (endpoint.Allow is not null)
                context.Warn(
                    $"the Service of {endpoint.Id} exposes every destination in the endpoint's allow list; "
                        + "to require a token, create the endpoint without --from (docs/many-customers.md#use-the-socks5-and-http-proxy)");
        }

        foreach (var notice in settings.AgentEndpoints.Select(endpoint => LoopbackNotice.For(endpoint)).OfType<string>())
            context.Error.WriteLine(notice);
        foreach (var doubt in settings.AgentEndpoints.Select(AddressNotice.For).OfType<string>())
            context.Warn(doubt);

        var lacking = customer.Endpoints.Select(entry => entry.Name).Except(settings.Endpoints.Select(endpoint => endpoint.Id)).ToArray();
        if (settings.WritesInvitation && lacking.Length > 0)
            context.Warn($"the new file omits {string.Join(", ", lacking)}, which the PicoCustomer defines; "
                + "if the new file will replace the customer's current file, specify all endpoints");
    }

    // The text to add is printed last, so that it is easy to copy.
    private static void ReportWhatToAdd(FileAddition addition, IReadOnlyList<CustomerEndpoint> known, InviteSettings settings, VerbContext context)
    {
        foreach (var entry in known.Where(entry => settings.Endpoints.Any(endpoint => endpoint.Id == entry.Name)))
            context.Error.WriteLine($"If {settings.Customer}'s file already has {entry.Id}, they should change only what differs and keep their own limits.");
        context.Error.WriteLine($"Ask {settings.Customer} to add the following to their file, {addition.Place}, and then install the file again:");
        context.Error.Write(addition.Text);
    }

    private static bool WantsJson(InviteSettings settings, VerbContext context)
    {
        if (!context.Effective.Any(option => option is { Name: "output", Source: ['-', '-', ..] }))
            return false;
        return settings.Output is "json" or "yaml" ? settings.Output == "json" : throw new FormatException("--output must be yaml or json");
    }

    private static CustomerFile ComposeFile(InviteSettings settings, string? secret, VerbContext context)
    {
        var path = settings.Out.Length > 0 ? settings.Out : $"{settings.Customer}.{(settings.WritesInvitation ? "yaml" : "token")}";
        var invitation = new Invitation(
            settings.Customer, settings.Servers, settings.AgentEndpoints, secret, path,
            settings.Image.Length > 0 ? settings.Image : InviteSettings.DefaultImage)
        {
            Authorities = settings.CaFile.Length > 0 ? AuthorityFile.Read(settings.CaFile, TimeProvider.System.GetUtcNow(), context.Warn) : null,
        };
        if (settings.Servers.FirstOrDefault(server => server is { Scheme: "ws" or "http", IsLoopback: false }) is { } plain)
            context.Warn($"{plain} has no TLS, so the secret and all traffic would travel unencrypted; use wss://");
        if (!settings.WritesInvitation)
            return new(path, $"{secret}\n", NewSecretSteps.OfSecret(settings.Customer, settings.Form, Path.GetFileName(path)));
        if (settings.Form != InvitationForm.Agent && settings.Image.Length == 0)
            context.Warn($"the file references the image {invitation.Image}; use --image if the customer pulls it from a registry");
        if (invitation.ConnectionsText is { } connections)
            context.Error.WriteLine(connections);
        return new(path, invitation.Write(settings.Form), settings.Record.Length > 0 ? NewSecretSteps.OfFile(invitation, settings.Form) : []);
    }

    private static async Task WriteFileAsync(CustomerFile file, InviteSettings settings, string? secret, VerbContext context)
    {
        await SigningKeyFile.WriteAsync(file.Path, file.Content, isSecret: true, settings.Force, context.Warn, context.Stopping);
        context.Error.WriteLine(secret is null
            ? $"Send {file.Path} to {settings.Customer}. Add the hash from the customer's reply using --record and --sha256."
            : $"Send {file.Path} to {settings.Customer} privately: it contains a secret with the fingerprint {FingerprintOf(secret)}.");
        foreach (var step in file.Steps)
            context.Error.WriteLine(step);
    }

    private static string FingerprintOf(string secret) => CustomerSecret.Fingerprint(CustomerSecret.Hash(secret));

    private static string Json(CustomerDraft draft, Customer customer, string? secret, CustomerFile? file, FileAddition? addition) => new JsonObject
    {
        ["customer"] = customer.Name,
        ["endpoints"] = new JsonArray([.. customer.Endpoints.Select(entry => (JsonNode)entry.Id)]),
        ["secret"] = secret,
        ["fingerprint"] = secret is null ? null : FingerprintOf(secret),
        ["file"] = file is null ? null : new JsonObject { ["name"] = Path.GetFileName(file.Path), ["content"] = file.Content },
        ["addition"] = addition?.Text,
        ["record"] = draft.ToJson(),
    }.ToJsonString(new() { WriteIndented = true, NewLine = "\n" }) + "\n";

    private sealed record CustomerFile(string Path, string Content, IReadOnlyList<string> Steps);
}
