namespace Pico.Cli.Invitations;

/// <summary>Instructions for applying a new secret to a running agent. The vendor passes them on to the customer.</summary>
internal static class NewSecretSteps
{
    /// <summary>The steps for a file that holds only the secret.</summary>
    public static string[] OfSecret(string customer, InvitationForm form, string fileName) =>
        fileName == $"{customer}.token" ? OfSecret(customer, form) : [$"The customer saves it as {customer}.token.", .. OfSecret(customer, form)];

    /// <summary>The steps for a complete invitation that replaces the customer's file.</summary>
    public static string[] OfFile(Invitation invitation, InvitationForm form) => form switch
    {
        InvitationForm.Kubernetes =>
        [
            "The customer copies its own limits into the new file, and runs this in the namespace of its agents:",
            $"  {KubernetesInvitation.InstallCommand(invitation)} && kubectl delete secret {invitation.Name} --ignore-not-found",
            "The last command removes the configuration left by invitations older than version 0.5.0.",
        ],
        _ => ["The customer copies its own limits into the new file, and follows the 'Install:' line in it."],
    };

    private static string[] OfSecret(string customer, InvitationForm form) => form switch
    {
        InvitationForm.Compose =>
        [
            $"The customer sets PICO_TOKEN to the contents of {customer}.token, in its Compose file or the env_file referenced there, and then runs:",
            $"  docker compose -f {customer}.yaml run --rm pico-agent check && docker compose -f {customer}.yaml up -d",
            "That restarts the agent, which closes its open connections.",
        ],
        // Find the Deployment by label, because its name depends on the server, which is not in the record.
        InvitationForm.Kubernetes =>
        [
            "The customer runs this in the namespace of its agents, which need no restart:",
            $"  agent=$(kubectl get deployment -l {KubernetesInvitation.CustomerLabel}={customer} -o jsonpath='{{.items[*].metadata.name}}')",
            $"  {KubernetesInvitation.ReplaceSecretCommand("${agent:?not found}", customer)}",
            "Two minutes later, this command fails if the new secret was rejected:",
            "  kubectl exec deployment/$agent -- pico-agent status",
            "If the customer's own file still ends with the old Secret, that part must be deleted. Applying it would restore the old secret.",
            "If these steps find no agent or several, the customer follows the 'Rotate:' line in that file.",
            "Files older than version 0.5.0 have no such line. To replace the whole file, run this again with the endpoints and --server.",
        ],
        _ =>
        [
            $"The customer runs: sudo {Invitation.InstalledAgent} install {customer}.token. Alternatively, the customer can edit the token in its own file.",
            "With Docker Compose or Kubernetes, the customer follows the 'Rotate:' line in its file instead. Use --for to print those steps.",
        ],
    };
}
