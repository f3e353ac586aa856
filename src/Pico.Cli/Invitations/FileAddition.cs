using System.Text.Json.Nodes;
using Pico.Agent.Endpoints;

namespace Pico.Cli.Invitations;

/// <summary>
/// Text for a customer to add to its agent's file. Unlike a new file, this preserves the customer's secret, limits and certificate authority.
/// </summary>
/// <param name="Place">Describes where to insert the text.</param>
/// <param name="Text">Whole lines, indented as in an invitation of the same form.</param>
internal sealed record FileAddition(string Place, string Text)
{
    /// <summary>The addition for <paramref name="endpoints"/>, which have their full IDs.</summary>
    public static FileAddition Of(IReadOnlyList<EndpointSpec> endpoints, InvitationForm form)
    {
        if (form == InvitationForm.Compose)
            return new("at the end of the PICO_ENDPOINTS value", $",{ComposeInvitation.Literal(string.Join(',', endpoints))}\n");
        var items = Invitation.Yaml(new JsonObject { ["endpoints"] = Invitation.ListOf(endpoints) }).Split('\n', 2)[1];
        return form == InvitationForm.Kubernetes
            ? new("under 'endpoints:' in the endpoints.yaml section", $"    {KubernetesInvitation.Indent(items)}\n")
            : new("under 'endpoints:'", items);
    }
}
