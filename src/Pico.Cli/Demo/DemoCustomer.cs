using System.Net;
using System.Net.Sockets;
using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Pico.Agent;
using Pico.Agent.Endpoints;
using Pico.Cli.Invitations;
using Pico.Cli.Settings;
using Pico.Model.Customers;
using Pico.Options.Customers;
using Pico.Options.Net;
using Pico.Server.Auth.Customers;
using Pico.Server.Hosting;
using Pico.Server.Proxy.Ports;

namespace Pico.Cli.Demo;

/// <summary>
/// The demo's customer, with a record and an invitation as <c>pico invite</c> makes them.
/// The record is in no customers file, since the server would then ask the user's own agents for tokens.
/// </summary>
internal sealed class DemoCustomer : ICustomerSource, IDisposable
{
    /// <summary>The customer's name.</summary>
    public const string Name = "acme";

    /// <summary>The ID of its endpoint.</summary>
    public const string EndpointId = $"{Name}-{Entry}";

    private const string Entry = "web";

    private readonly string _secret = CustomerSecret.Create();
    private readonly EndpointSpec _service;
    private DirectoryInfo? _folder;

    /// <summary>Makes <paramref name="server"/> admit a customer that has <paramref name="service"/>, and gives that endpoint a port.</summary>
    public DemoCustomer(ServerOptions server, EndpointSpec service)
    {
        _service = service with { Id = EndpointId };
        server.Upstream.Auth.CustomerSource = this;
        server.Proxy.Ports = [new PortOptions(EndpointId, $"{Address}") { Protocol = PortProtocol.Http }];
    }

    /// <summary>The server's port that leads to the customer's service. The endpoint is private, so the proxy port does not.</summary>
    public IPEndPoint Address { get; } = FindFreePort();

    /// <summary>The invitation's file; null if there is none.</summary>
    public string? InvitationFile { get; private set; }

    /// <summary>What the customer's service answers.</summary>
    public static Task AnswerAsync(HttpContext context)
    {
        context.Response.ContentType = "text/plain; charset=utf-8";
        return context.Response.WriteAsync($"Hello from the network of the customer {Name}.\n", context.RequestAborted);
    }

    /// <inheritdoc/>
    public Task RunAsync(Action<IReadOnlyCollection<CustomerRecord>> apply, CancellationToken stop)
    {
        var spec = $$"""{ "credentials": [{ "sha256": "{{CustomerSecret.Hash(_secret)}}" }], "endpoints": [{ "name": "{{Entry}}" }] }""";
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
            // A container may have no folder to write to. The demo then only has no file to show.
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        if (Directory.Exists(_folder?.FullName))
            _folder.Delete(recursive: true);
    }

    // A fixed port could be taken, and would need an option of its own.
    private static IPEndPoint FindFreePort()
    {
        using var socket = new Socket(Loopback.Address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        socket.Bind(new IPEndPoint(Loopback.Address, 0));
        return (IPEndPoint)socket.LocalEndPoint!;
    }
}
