using System.Text.Json;
using Pico.Agent;
using Pico.Agent.Endpoints;
using Pico.Cli.Invitations;
using Pico.Cli.Settings;
using Pico.Core.Customers;
using Pico.Model.Catalog;
using Pico.Model.Customers;
using Pico.Server.Hosting;
using Pico.Tunnel.Protocol;

namespace Pico.Cli.Demo;

/// <summary>
/// The demo's customer, with a record and an invitation as <c>pico invite</c> makes them.
/// The record stays in memory, because a customers file would make the server require tokens from the user's own agents.
/// </summary>
internal sealed class DemoCustomer : ICustomerSource, IDisposable
{
    public const string Name = "acme";

    /// <summary>The ID of the customer's endpoint.</summary>
    public const string EndpointId = $"{Name}-{Entry}";

    private const string Entry = "db";

    private readonly string _secret = CustomerSecret.Create();
    private readonly EndpointSpec _service;
    private DirectoryInfo? _folder;

    /// <summary>Makes <paramref name="server"/> admit a customer that has the TCP service <paramref name="service"/>.</summary>
    public DemoCustomer(ServerOptions server, EndpointSpec service)
    {
        _service = service with { Id = EndpointId, Protocol = EndpointProtocol.Tcp };
        server.Upstream.Auth.CustomerSource = this;
    }

    /// <summary>The invitation's file; null if there is none.</summary>
    public string? InvitationFile { get; private set; }

    /// <inheritdoc/>
    public Task RunAsync(Action<IReadOnlyCollection<Customer>> apply, CancellationToken stop)
    {
        // The endpoint is public because the demo's forward has no ServiceAccount token.
        // Issuing a token would need keys on the server, and the proxy port would then reject the user's own requests.
        var spec = $$"""{ "credentials": [{ "sha256": "{{CustomerSecret.Hash(_secret)}}" }], "endpoints": [{ "name": "{{Entry}}", "public": true }] }""";
        apply([CustomerRules.Read(Name, JsonElement.Parse(spec))]);
        return Task.CompletedTask;
    }

    /// <summary>The options of the customer's agent: <paramref name="common"/>, with the invitation's secret and endpoint.</summary>
    public AgentOptions Configure(AgentOptions common)
    {
        (common.Name, common.Token, common.Endpoints) = ($"{Name}-office", _secret, [_service]);
        return common;
    }

    /// <summary>Writes the invitation into a folder that only this user can read, and that lasts as long as the demo.</summary>
    public void WriteInvitation(IReadOnlyList<Uri> servers)
    {
        try
        {
            _folder = Directory.CreateTempSubdirectory("pico-demo-");
            var path = Path.Combine(_folder.FullName, $"{Name}.yaml");
            File.WriteAllText(path, new Invitation(Name, servers, [_service], _secret, path, InviteSettings.DefaultImage).Write(InvitationForm.Agent));
            InvitationFile = path;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // A container may have no writable folder. The demo then runs without the invitation file.
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        if (Directory.Exists(_folder?.FullName))
            _folder.Delete(recursive: true);
    }
}
