using Pico.Agent.Endpoints;
using Pico.AgentCommands;
using Pico.Cli.Invitations;
using Pico.Core.Net;
using Pico.Model.Customers;
using Pico.Options.Definitions;
using Pico.Options.Types;

namespace Pico.Cli.Settings;

/// <summary>Everything that can be set on <c>pico invite</c>.</summary>
internal sealed class InviteSettings
{
    private static readonly TimeSpan Longest = TimeSpan.FromDays(3650);
    private static readonly TimeSpan DefaultOverlap = TimeSpan.FromDays(14);

    private static readonly OptionType<Uri> Server =
        OptionTypes.Parsed(SharedOptions.Server.Name, SharedOptions.Server.Allowed, ReadServer, SharedOptions.Server.Format);

    /// <summary>The customer's name.</summary>
    public static OptionType<string> Name { get; } = OptionTypes.Matching("name", CustomerRules.NameRule, text => CustomerRules.IsName(text));

    /// <summary>The options of <c>pico invite</c>.</summary>
    public static OptionSet<InviteSettings> Definitions { get; } = new OptionSet<InviteSettings>()
        .Add(
            "endpoints",
            OptionTypes.List("endpoint,…", "NAME/ADDRESS[?SETTINGS] such as db/tcp://10.0.0.5:5432", EndpointSpecParser.Parse, spec => spec.ToString()),
            s => s.Endpoints, (s, v) => s.Endpoints = v,
            "The customer's services, as NAME/ADDRESS with optional settings; also accepted as arguments. The endpoint ID is CUSTOMER-NAME.")
        .Add("server", OptionTypes.List(Server), s => s.Servers, (s, v) => s.Servers = v, "The upstream port's customer-facing URL.")
        .Add(
            "out", TokenTypes.NewFile, s => s.Out, (s, v) => s.Out = v,
            "Invitation file to write, readable only by its owner.", defaultText: "CUSTOMER.yaml, or CUSTOMER.token without endpoints")
        .Add(
            "for",
            OptionTypes.Choice<InvitationForm>(("agent", InvitationForm.Agent), ("compose", InvitationForm.Compose), ("kubernetes", InvitationForm.Kubernetes)),
            s => s.Form, (s, v) => s.Form = v,
            "Invitation format: agent configuration, Docker Compose file or Kubernetes manifests. "
                + "With --record, also selects which customer instructions are printed.")
        .Add(
            "image", OptionTypes.Matching("image", "an image such as registry.example.com/pico-agent:1.2.3", IsImage),
            s => s.Image, (s, v) => s.Image = v, "Agent image for Compose and Kubernetes invitations.", defaultText: "pico-agent at this version")
        .Add(
            "own-secret", OptionTypes.Switch, s => s.HasOwnSecret, (s, v) => s.HasOwnSecret = v,
            "Do not generate a secret. The customer generates one and sends its hash, which you add with --sha256.")
        .Add(
            "sha256", OptionTypes.AnyText, s => s.Hash, (s, v) => s.Hash = v,
            "Hash of a customer-generated secret to add to the PicoCustomer. Writes no file.")
        .Add(
            "record", TokenTypes.NewFile, s => s.Record, (s, v) => s.Record = v,
            "File with the PicoCustomer to update, or '-' for standard input.")
        .Add(
            "keep-secret", OptionTypes.Switch, s => s.KeepsSecret, (s, v) => s.KeepsSecret = v,
            "Change only the endpoints and clients in --record. Instead of generating a secret and invitation, print lines to add to the customer's file, "
            + "preserving its limits and CA.")
        .Add(
            "new-secret", OptionTypes.Switch, s => s.ReplacesSecret, (s, v) => s.ReplacesSecret = v,
            "Rotate the secrets in --record: the old ones expire after --overlap. Without endpoints, the invitation has only the secret, "
            + "so the customer's limits are preserved.")
        .Add(
            "overlap", OptionTypes.Duration(TimeSpan.Zero, Longest), s => s.Overlap, (s, v) => s.Overlap = v,
            "How long the old secrets stay valid after --new-secret. 0 removes them, for example after a leak.")
        .Add(
            "ca-file", OptionTypes.ExistingFile, s => s.CaFile, (s, v) => s.CaFile = v,
            "CA certificates (PEM) of a server with a private certificate. They are embedded in the invitation.")
        .Add(
            "public", OptionTypes.List(OptionTypes.AnyText), s => s.Public, (s, v) => s.Public = v,
            "Endpoints (by NAME) to also expose on the proxy and TLS passthrough ports.", defaultText: "none")
        .Add(
            "client", OptionTypes.List(OptionTypes.Matching("account", CustomerClients.Rule, CustomerClients.IsItem)), s => s.Clients, (s, v) => s.Clients = v,
            "Add these ServiceAccounts to the PicoCustomer's clients: NAMESPACE/SERVICEACCOUNT or NAMESPACE/*. Their pods reach the customer with the "
            + "annotation pico.dev/forward.", defaultText: "none")
        .Add(
            "no-services", OptionTypes.Switch, s => s.HasNoServices, (s, v) => s.HasNoServices = v,
            "Create new endpoints without a Service, as by default. Clients reach them through the proxy port, with a token that names the endpoint.")
        .Add(
            "from", OptionTypes.List(OptionTypes.Matching("peer", $"{PeerSpec.Rule}, or '*' for every pod", IsPeer)), s => s.From, (s, v) => s.From = v,
            "Give the named endpoints a Service, to which these may connect: NAMESPACE, NAMESPACE/LABEL=VALUE or a network. "
                + "That needs networkPolicy.enabled in the chart. '*' admits those of the chart's networkPolicy.remoteFrom, or every pod.",
            defaultText: "no Service")
        .Add(
            "output", OptionTypes.Matching("format", "yaml or json", _ => true), s => s.Output, (s, v) => s.Output = v,
            "Output format: 'yaml' prints the PicoCustomer; 'json' prints the PicoCustomer, secret and invitation, and writes a file only with --out. "
            + "Accepted only as a flag, so environment variables meant for other commands cannot expose a secret.")
        .Add(
            "expires", OptionTypes.Duration(TimeSpan.FromSeconds(1), Longest, "never"), s => s.Lifetime, (s, v) => s.Lifetime = v,
            "The secret's lifetime. By default, it never expires.")
        .Add("namespace", Name, s => s.Namespace, (s, v) => s.Namespace = v, "The namespace of Pico's release, for a new PicoCustomer.")
        .Add("force", OptionTypes.Switch, s => s.Force, (s, v) => s.Force = v, "Replace an existing file atomically.")
        .WrittenRule("server", (s, written) => s.WritesInvitation ? FindImplicitCleartext(written) : null)
        .WrittenRule("client", (s, _) => s.Clients.Count == 0 ? "is empty, so it admits no pod; specify NAMESPACE/SERVICEACCOUNT" : null)
        .WrittenRule("from", (s, _) => s.From.Count == 0 ? "is empty; specify a namespace, a network, or '*' for every pod" : null)
        .Rules(s => s.Problems());

    public string Customer { get; set; } = "";

    /// <summary>The customer's services. Each ID is only the entry's name, without the <c>CUSTOMER-</c> prefix.</summary>
    public IReadOnlyList<EndpointSpec> Endpoints { get; set; } = [];

    /// <summary><c>server</c>.</summary>
    public IReadOnlyList<Uri> Servers { get; set; } = [];

    /// <summary><c>out</c>.</summary>
    public string Out { get; set; } = "";

    /// <summary><c>--for</c>: how the customer runs the agent.</summary>
    public InvitationForm Form { get; set; }

    /// <summary><c>image</c>; empty for <see cref="DefaultImage"/>.</summary>
    public string Image { get; set; } = "";

    /// <summary><c>--own-secret</c>: the customer generates the secret.</summary>
    public bool HasOwnSecret { get; set; }

    /// <summary><c>sha256</c>.</summary>
    public string Hash { get; set; } = "";

    /// <summary><c>--record</c>: the file with the existing record.</summary>
    public string Record { get; set; } = "";

    /// <summary><c>keep-secret</c>.</summary>
    public bool KeepsSecret { get; set; }

    /// <summary><c>new-secret</c>.</summary>
    public bool ReplacesSecret { get; set; }

    /// <summary><c>--overlap</c>: how long replaced secrets stay valid at most.</summary>
    public TimeSpan Overlap { get; set; } = DefaultOverlap;

    /// <summary><c>ca-file</c>.</summary>
    public string CaFile { get; set; } = "";

    /// <summary><c>--public</c>: the entries to make public.</summary>
    public IReadOnlyList<string> Public { get; set; } = [];

    /// <summary><c>client</c>.</summary>
    public IReadOnlyList<string> Clients { get; set; } = [];

    /// <summary><c>no-services</c>.</summary>
    public bool HasNoServices { get; set; }

    /// <summary><c>--from</c>: who may connect to the Services, in the form of <see cref="PeerSpec"/>. If empty, no Service is made.</summary>
    public IReadOnlyList<string> From { get; set; } = [];

    /// <summary><c>--output</c>. It is not validated here, because it may come from an environment variable meant for another command.</summary>
    public string Output { get; set; } = "yaml";

    /// <summary><c>--expires</c>: the new secret's lifetime; zero means unlimited.</summary>
    public TimeSpan Lifetime { get; set; }

    /// <summary><c>namespace</c>.</summary>
    public string Namespace { get; set; } = "pico";

    /// <summary><c>force</c>.</summary>
    public bool Force { get; set; }

    /// <summary>The agent's image of this version, as the release names it.</summary>
    public static string DefaultImage => $"pico-agent:{UserAgent.Value.Split('/', '+')[1]}";

    /// <summary>True if the file is a whole invitation, and not only a secret.</summary>
    public bool WritesInvitation => MakesFile && Endpoints.Count > 0;

    /// <summary>True if the customer gets a file: an invitation, or a secret.</summary>
    public bool MakesFile => Hash.Length == 0 && !KeepsSecret;

    /// <summary>The services under their full IDs, as the customer's file has them.</summary>
    public IReadOnlyList<EndpointSpec> AgentEndpoints => [.. Endpoints.Select(endpoint => endpoint with { Id = $"{Customer}-{endpoint.Id}" })];

    // Without a scheme, any port that ends in 443, such as 30443, implies TLS. The agent's own parser infers TLS for fewer ports, for compatibility.
    private static string WithTls(string text) =>
        OptionTypes.WithScheme(text) != text && text.EndsWith("443", StringComparison.Ordinal) ? $"wss://{text}" : text;

    private static Uri? ReadServer(string text) => SharedOptions.Server.TryParse(WithTls(text), out var url) ? url : null;

    private static string? FindImplicitCleartext(string written) =>
        SharedOptions.FindImplicitCleartext(string.Join(',', written.Split(',', StringSplitOptions.TrimEntries).Select(WithTls)));

    private static bool IsPeer(string text) => text == PeerSpec.Everyone || PeerSpec.Parse(text) is not null;

    private static bool IsImage(string text) => text.Length > 0 && text.All(c => char.IsAsciiLetterOrDigit(c) || c is '.' or '_' or '-' or '/' or ':' or '@');

    private IEnumerable<(string Name, string Problem)> Problems()
    {
        if (Endpoints.Count == 0 && (Record.Length == 0 || HasOwnSecret || (KeepsSecret && Clients.Count == 0)))
            yield return ("endpoints", "none specified; list the customer's services, such as db/tcp://10.0.0.5:5432");
        if (WritesInvitation && Servers.Count == 0)
            yield return ("server", "value is required; specify the upstream port's customer-facing URL, such as wss://agents.example.com");
        if (Hash.Length > 0 && (HasOwnSecret || Out.Length > 0))
            yield return ("sha256", "cannot be combined with --own-secret or --out, because it only changes the PicoCustomer");
        if (HasOwnSecret && Lifetime > TimeSpan.Zero)
            yield return ("expires", "cannot be combined with --own-secret, because no secret exists yet; specify --expires later, together with --sha256");
        if (KeepsSecret && Record.Length == 0)
            yield return ("keep-secret", "requires --record, because it changes an existing PicoCustomer");
        if (KeepsSecret && (ReplacesSecret || HasOwnSecret || Hash.Length > 0 || Lifetime > TimeSpan.Zero))
            yield return ("keep-secret", "cannot be combined with --new-secret, --own-secret, --sha256 or --expires, because it leaves the secrets unchanged");
        if (KeepsSecret && (Out.Length > 0 || CaFile.Length > 0))
            yield return ("keep-secret", "cannot be combined with --out or --ca-file, because no file is written (the customer keeps their current file)");
        if (ReplacesSecret && Record.Length == 0)
            yield return ("new-secret", "requires --record, because it replaces the secrets of an existing PicoCustomer");
        if (ReplacesSecret && HasOwnSecret)
            yield return ("new-secret", "cannot be combined with --own-secret, because the new secret does not exist yet; "
                + "specify --new-secret later, together with --sha256");
        if (!ReplacesSecret && Overlap != DefaultOverlap)
            yield return ("overlap", "requires --new-secret");
        if (CaFile.Length > 0 && !KeepsSecret && !(WritesInvitation && Servers.Any(server => server.Scheme == "wss")))
            yield return ("ca-file", "would have no effect; it requires at least one endpoint and a --server URL that begins with wss://");
        if (From.Count > 0 && (HasNoServices || Endpoints.Count == 0))
            yield return ("from", "applies only to the Services of the endpoints that you list; list at least one endpoint, and omit --no-services");
        if (From.Count > 0 && Clients.Count > 0)
            yield return ("from", "applies only to Services, but --client creates endpoints without Services; omit one of the two options");
        if (From.Count > 1 && From.Contains(PeerSpec.Everyone))
            yield return ("from", "'*' admits every pod, so the other entries would restrict nothing; specify either '*' or the others");
        if (From.Count > PeerSpec.MaxPeers)
            yield return ("from", $"has {From.Count} entries; the maximum is {PeerSpec.MaxPeers}");
        if (Out == "-")
            yield return ("out", "standard output is reserved for the PicoCustomer; specify a file");
        if (Public.FirstOrDefault(name => !Endpoints.Any(endpoint => endpoint.Id == name)) is { } stray)
            yield return ("public", $"'{stray}' does not match the name of any endpoint that you specified");
        if (Form != InvitationForm.Agent && Endpoints.FirstOrDefault(e => e.Tls is { CaFile.Length: > 0 }) is { } trusting)
            yield return ("endpoints", $"the container would not have {trusting.Id}'s CA file; "
                + "ask the customer to mount the file and add the 'ca' setting themselves");
        if (Form != InvitationForm.Agent && Endpoints.FirstOrDefault(e => e.Tls is { KeyFile.Length: > 0 }) is { } showing)
            yield return ("endpoints", $"the container would not have {showing.Id}'s client certificate; "
                + "ask the customer to mount it and add the certificate and key settings themselves");
        var local = Endpoints.FirstOrDefault(e => e.Service is { } service && new Uri($"http://{service.Authority}").IsLoopback);
        if (Form == InvitationForm.Kubernetes && local is { Service.Port: var port })
            yield return ("endpoints", $"{local.Url} would point to the agent's own pod; "
                + $"specify the name of a Service, such as {local.Id}.shop:{port}");
    }
}
