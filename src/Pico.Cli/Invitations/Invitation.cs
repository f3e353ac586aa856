using System.Text.Json.Nodes;
using Pico.Agent.Endpoints;
using Pico.AgentCommands;
using Pico.Core;
using Pico.Core.Customers;
using Pico.Tunnel.Protocol;

namespace Pico.Cli.Invitations;

/// <summary>How a customer runs the agent.</summary>
internal enum InvitationForm
{
    /// <summary>As a program, with a configuration file.</summary>
    Agent,

    /// <summary>With Docker Compose.</summary>
    Compose,

    /// <summary>In Kubernetes.</summary>
    Kubernetes,
}

/// <summary>The content of the file with which a customer runs its agent, in any <c>InvitationForm</c>.</summary>
/// <param name="Customer">The customer.</param>
/// <param name="Servers">Where the agent connects to.</param>
/// <param name="Endpoints">The agent's endpoints, with full IDs (<c>CUSTOMER-ENTRY</c>).</param>
/// <param name="Secret">The secret; null if the customer makes one.</param>
/// <param name="OutPath">Where the file is written.</param>
/// <param name="Image">The agent's image.</param>
internal sealed record Invitation(
    string Customer, IReadOnlyList<Uri> Servers, IReadOnlyList<EndpointSpec> Endpoints, string? Secret, string OutPath, string Image)
{
    private const int MaxNameLength = 63;
    private const int VendorDigits = 6;
    private const int TunnelsPerServer = 2;

    /// <summary>The limit of the agent's option <c>connections</c>.</summary>
    private const int MaxConnections = 16;

    /// <summary>The authorities of the servers' certificates, as PEM text; null if the system's are trusted.</summary>
    public string? Authorities { get; init; }

    /// <summary>The file name used by the commands in the header comment. It is shell-safe, and <c>pico-agent install</c> accepts it.</summary>
    public string FileName =>
        Path.GetExtension(OutPath) is ".yaml" or ".yml" && EndpointId.IsValid(Path.GetFileNameWithoutExtension(OutPath))
            ? Path.GetFileName(OutPath)
            : $"{Customer}.yaml";

    /// <summary>The installed agent's full path, because sudo on RHEL does not search that folder.</summary>
    public static string InstalledAgent => "/usr/local/bin/pico-agent";

    /// <summary>The name of the agent's containers and Secrets. It depends on the server, since another vendor may use the same customer name.</summary>
    public string Name
    {
        get
        {
            var (start, vendor) = ($"pico-{Customer}", CustomerSecret.Hash($"{Servers[0].Host} {Customer}")[..VendorDigits]);
            return $"{start[..Math.Min(start.Length, MaxNameLength - VendorDigits - 1)]}-{vendor}";
        }
    }

    /// <summary>The value of the agent's option <c>server</c>.</summary>
    public string ServerList => string.Join(',', Servers.Select(server => server.ToString().TrimEnd('/')));

    /// <summary>The agent's option <c>connections</c>, sized so that each server gets its own tunnels; null with one server.</summary>
    public int? Connections => Servers.Count > 1 ? Math.Min(TunnelsPerServer * Servers.Count, MaxConnections) : null;

    /// <summary>Says how many tunnels the agent keeps; null with one server.</summary>
    public string? ConnectionsText => Connections switch
    {
        null => null,
        { } all when all == TunnelsPerServer * Servers.Count => $"The agent keeps {all} tunnels open, two to each of the {Servers.Count} servers.",
        { } all => $"The agent keeps {all} tunnels open, which is its limit, so some of the {Servers.Count} servers get fewer than two.",
    };

    /// <summary>The whole file.</summary>
    public string Write(InvitationForm form) => form switch
    {
        InvitationForm.Compose => ComposeInvitation.Write(this),
        InvitationForm.Kubernetes => KubernetesInvitation.Write(this),
        _ => Introduce(AgentSteps()) + Yaml(Configuration()),
    };

    /// <summary>The agent's configuration.</summary>
    public JsonObject Configuration()
    {
        var configuration = new JsonObject { ["server"] = ServerList };
        if (Connections is { } connections)
            configuration["connections"] = connections;
        if (Secret is not null)
            configuration["token"] = Secret;
        configuration["connection-log"] = "stdout";
        configuration["endpoints"] = ListOf(Endpoints);
        // Write the CA as one dotted key, so that the customer can add a server-tls section without creating a duplicate YAML key.
        if (Authorities is not null)
            configuration[AgentSettings.ServerCa] = Authorities;
        return configuration;
    }

    /// <summary>Returns the file's header comment, for an administrator new to Pico. <paramref name="steps"/> say how to start and remove the agent.</summary>
    public string Introduce(IEnumerable<string> steps)
    {
        var isEncrypted = Servers.All(server => server.Scheme is "wss" or "https");
        string[] lines =
        [
            $"This file connects {Customer} to whoever runs {string.Join(" and ", Servers.Select(server => server.Host).Distinct())}, through the Pico agent.",
            "",
            "They, and anyone they authorize, can then reach:",
            .. Endpoints.SelectMany(Describe),
            "They can reach nothing else, and only you can change this list. The agent logs each connection.",
            "",
            $"The agent needs no inbound port. It connects out to {string.Join(" and ", Servers.Select(server => $"{server.Host}:{server.Port}"))}"
                + $" (WebSocket {(isEncrypted ? "over TLS" : "WITHOUT encryption")}).",
            .. Authorities is null ? [] : (string[])["For that connection only, it trusts the CA in this file."],
            .. ConnectionsText is { } connections ? [connections] : (string[])[],
            Secret is null ? "You generate the secret yourself and send them only its hash." : "Keep this file private: its token is a secret.",
            "",
            .. FileName == Path.GetFileName(OutPath) ? [] : (string[])[$"Save this file as {FileName}."],
            .. steps,
            "For instructions, see customers.md in the agent's archive.",
        ];
        return string.Concat(lines.Select(line => $"# {PrintableText.Of(line)}".TrimEnd() + "\n"));
    }

    /// <summary>A shell command that writes a new secret to <paramref name="file"/> after <paramref name="before"/>, and prints its hash.</summary>
    public static string MakeSecretCommand(string file, string before = "") =>
        $"s={CustomerSecret.Prefix}$(openssl rand -hex 32); (umask 077; echo \"{before}$s\" > {file}); printf %s \"$s\" | sha256sum";

    /// <summary>The value of the key <c>endpoints</c>.</summary>
    public static JsonArray ListOf(IEnumerable<EndpointSpec> endpoints) => new([.. endpoints.Select(MappingOf)]);

    /// <summary>One YAML document.</summary>
    public static string Yaml(JsonNode document)
    {
        using var text = new StringWriter { NewLine = "\n" };
        YamlJson.Write(text, document);
        return text.ToString();
    }

    private static IEnumerable<string> Describe(EndpointSpec endpoint)
    {
        var until = endpoint.UntilText is { } time ? $", until {time}" : "";
        var destinations = endpoint.Target.Match<IEnumerable<string>>(_ => [endpoint.Url], proxy => proxy.Allow.Rules, _ => [endpoint.Url]);
        return destinations.Select(destination => $"  {destination} (as {endpoint.Id}{until})");
    }

    // Gives each setting its own YAML key, which is easier to review and edit than a query string.
    private static JsonNode MappingOf(EndpointSpec endpoint)
    {
        var mapping = new JsonObject { ["id"] = endpoint.Id, ["address"] = endpoint.WrittenAddress };
        foreach (var setting in endpoint.ToString().Split('?', 2) is [_, var query] ? query.Split('&') : [])
        {
            var parts = setting.Split('=', 2);
            mapping[parts[0]] = Uri.UnescapeDataString(parts[1]);
        }

        if (endpoint.Allow is { } allow)
            mapping["allow"] = new JsonArray([.. allow.Rules.Select(rule => (JsonNode)rule)]);
        return mapping;
    }

    private string[] AgentSteps() =>
    [
        .. Secret is null ? [] : (string[])[$"Check:    sudo ./pico-agent check --config {FileName}"],
        $"Install:  sudo ./pico-agent install {FileName}{(Secret is null ? "   (generates the secret, and prints the hash to send)" : "")}",
        $"Status:   sudo {InstalledAgent} status",
        $"Stop:     sudo {InstalledAgent} stop {Path.GetFileNameWithoutExtension(FileName)}",
        $"Remove:   sudo {InstalledAgent} uninstall {Path.GetFileNameWithoutExtension(FileName)}",
        $@"On Windows (a preview), use PowerShell as administrator, and .\pico-agent.exe with the same arguments: .\pico-agent.exe install {FileName}",
    ];
}
