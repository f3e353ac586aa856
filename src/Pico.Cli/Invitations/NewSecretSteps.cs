namespace Pico.Cli.Invitations;

/// <summary>Instructions for applying a new secret to a running agent. The vendor passes them on to the customer.</summary>
internal static class NewSecretSteps
{
    /// <summary>The steps for a file that holds only the secret.</summary>
    public static string[] OfSecret(string customer, InvitationForm form, string fileName) =>
        fileName == $"{customer}.token" ? OfSecret(customer, form) : [$"Ask the customer to save the file as {customer}.token.", .. OfSecret(customer, form)];

    /// <summary>The steps for a complete invitation that replaces the customer's file.</summary>
    public static string[] OfFile(Invitation invitation, InvitationForm form) => form switch
    {
        InvitationForm.Kubernetes =>
        [
            "Ask the customer to copy any limits they have set into the new file, then run this in their agents' namespace:",
            $"  {KubernetesInvitation.InstallCommand(invitation)}",
        ],
        _ => ["Ask the customer to copy any limits they have set into the new file, then follow its 'Install:' line."],
    };

    private static string[] OfSecret(string customer, InvitationForm form) => form switch
    {
        InvitationForm.Compose =>
        [
            $"Ask the customer to set PICO_TOKEN to the contents of {customer}.token (in their Compose file or its env_file), then run:",
            $"  docker compose -f {customer}.yaml run --rm pico-agent check && docker compose -f {customer}.yaml up -d",
            "This restarts the agent and closes its open connections.",
        ],
        // Find the Deployment by label, because its name depends on the server, which is not in the record.
        InvitationForm.Kubernetes =>
        [
            "Ask the customer to run this in their agents' namespace (no restart is needed):",
            $"  agent=$(kubectl get deployment -l {KubernetesInvitation.CustomerLabel}={customer} -o jsonpath='{{.items[*].metadata.name}}')",
            $"  {KubernetesInvitation.ReplaceSecretCommand("${agent:?not found}", customer)}",
            "After two minutes, they should run this command, which fails if the new secret was rejected:",
            "  kubectl exec deployment/$agent -- pico-agent status",
            "If the customer's own file still ends with the old Secret, that part must be deleted. Applying it would restore the old secret.",
            "If these steps do not find exactly one agent Deployment, the customer should follow the 'Rotate:' line in that file.",
            "To replace the whole file instead, rerun 'pico invite' with the endpoints and --server.",
        ],
        _ =>
        [
            $"Ask the customer to run: sudo {Invitation.InstalledAgent} install {customer}.token. Alternatively, they can edit the token in their own file.",
            "With Docker Compose or Kubernetes, they should follow the 'Rotate:' line in their file instead. Use --for to print those steps.",
        ],
    };
}
