using System.Text.Json.Nodes;

namespace Pico.Cli.Invitations;

/// <summary>An invitation as a Docker Compose file.</summary>
internal static class ComposeInvitation
{
    /// <summary>Returns the file's content.</summary>
    public static string Write(Invitation invitation)
    {
        var (compose, secretFile) = ($"docker compose -f {invitation.FileName}", $"{invitation.Name}.env");
        var environment = new JsonObject
        {
            ["PICO_SERVER"] = Literal(invitation.ServerList),
            ["PICO_ENDPOINTS"] = Literal(string.Join(',', invitation.Endpoints)),
            ["PICO_CONNECTION_LOG"] = "stdout",
            // The container shares the host's ports, so the agent serves its status on a Unix socket that only the container sees.
            ["PICO_STATUS_SOCKET"] = "/tmp/status.sock",
        };
        if (invitation.Connections is { } connections)
            environment["PICO_CONNECTIONS"] = $"{connections}";
        if (invitation.Authorities is { } authorities)
            environment["PICO_SERVER_TLS_CA"] = authorities;
        var service = new JsonObject
        {
            ["image"] = invitation.Image,
            ["restart"] = "unless-stopped",
            ["network_mode"] = "host",
            ["read_only"] = true,
            ["tmpfs"] = new JsonArray("/tmp"),
            ["cap_drop"] = new JsonArray("ALL"),
            ["security_opt"] = new JsonArray("no-new-privileges:true"),
            ["stop_grace_period"] = "70s",
            ["environment"] = environment,
        };
        if (invitation.Secret is { } secret)
            environment["PICO_TOKEN"] = secret;
        else
            service["env_file"] = secretFile;

        string[] steps =
        [
            .. invitation.Secret is null ? [$"Secret:   {Invitation.MakeSecretCommand(secretFile, before: "PICO_TOKEN=")}"] : (string[])[],
            $"Check:    {compose} run --rm pico-agent check",
            $"Install:  {compose} up -d",
            $"Status:   {compose} exec pico-agent pico-agent status",
            $"Rotate:   set PICO_TOKEN to the new secret{(invitation.Secret is null ? $" in {secretFile}" : "")}, then repeat the Check and Install steps",
            $"Remove:   {compose} down",
        ];
        var document = new JsonObject { ["name"] = invitation.Name, ["services"] = new JsonObject { ["pico-agent"] = service } };
        return invitation.Introduce(steps) + Invitation.Yaml(document);
    }

    /// <summary>Escapes $, which Compose and Kubernetes would read as the start of a variable.</summary>
    public static string Literal(string text) => text.Replace("$", "$$", StringComparison.Ordinal);
}
