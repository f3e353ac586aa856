using System.Net;
using Pico.Core.Net;
using Pico.Server.Hosting;

namespace Pico.Cli.Demo;

/// <summary>The next steps that the demo suggests.</summary>
internal static class DemoHints
{
    /// <summary>The status page's address and the next commands, for a server with these addresses.</summary>
    public static string For(string endpointId, DemoCustomer customer, IPEndPoint forward, PicoServer server) => $"""
        Open the status page:
          http://{Shown(server.AdminAddress)}/
        In another terminal, send text to the customer's service, or make an HTTP request:
          nc {forward.Address} {forward.Port}
          curl -H "x-pico-endpoint: {endpointId}" {Shown(server.ProxyAddress)}{ShowInvitation(customer.InvitationFile)}
        Expose your own service, here on port 4000, and call it:
          {Program()} agent mine/localhost:4000 --server ws://{Shown(server.UpstreamAddress)}
          curl -H "x-pico-endpoint: mine" {Shown(server.ProxyAddress)}

        Press Ctrl-C to stop.
        """;

    /// <summary>Returns the address at which this machine reaches <paramref name="bound"/>. A wildcard address becomes loopback.</summary>
    public static IPEndPoint Reachable(IPEndPoint bound) =>
        bound.Address.Equals(IPAddress.Any) || bound.Address.Equals(IPAddress.IPv6Any) ? new(Loopback.Address, bound.Port) : bound;

    /// <summary>Returns the URL at which local agents and <c>forward</c> reach <paramref name="bound"/>.</summary>
    public static Uri UrlOf(IPEndPoint bound) => new($"ws://{Reachable(bound)}");

    private static string ShowInvitation(string? file) => file is null ? "" : $"\nRead the invitation, the only file a customer receives:\n  cat \"{file}\"";

    private static string Shown(IPEndPoint bound) => Reachable(bound).Address.Equals(IPAddress.Loopback) ? $"localhost:{bound.Port}" : $"{Reachable(bound)}";

    // Returns the command that starts this program. `make run` starts it through dotnet, and puts no pico on the PATH.
    private static string Program() =>
        Path.GetFileNameWithoutExtension(Environment.ProcessPath) == "dotnet" ? $"dotnet \"{Environment.GetCommandLineArgs()[0]}\"" : "pico";
}
