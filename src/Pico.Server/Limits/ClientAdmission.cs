using System.Net;
using Microsoft.AspNetCore.Connections;
using Pico.Server.Node;

namespace Pico.Server.Limits;

/// <summary>
/// Connection middleware for the ports of clients, behind the PROXY protocol: knows whose connection it is (<see cref="ConnectionClient"/>) and bounds how many
/// one client may have. Trusted proxies carry others' requests, so theirs are not bounded.
/// </summary>
internal sealed class ClientAdmission(ProxyLimits options, LoadTable<ClientKey> clients, TrustedNetworks trusted, LimitMetrics metrics)
{
    /// <summary>
    /// Serves a connection that the client at <paramref name="address"/> has opened inside one that was admitted. Its requests count for that client,
    /// whatever they say of themselves. With <paramref name="refuse"/>, the connection itself counts too.
    /// </summary>
    public Task ServeInnerAsync(ConnectionContext connection, IPAddress? address, ConnectionDelegate next, ConnectionDelegate? refuse) =>
        ServeAsync(connection, trusted.Contains(address) ? null : address, proxies: null, next, refuse);

    /// <summary>Serves the connection by <paramref name="next"/>, or refuses it by <paramref name="refuse"/>.</summary>
    public Task OnConnectionAsync(ConnectionContext connection, ConnectionDelegate next, ConnectionDelegate refuse)
    {
        var address = (connection.RemoteEndPoint as IPEndPoint)?.Address;
        return trusted.Contains(address) ? ServeAsync(connection, null, trusted, next, refuse) : ServeAsync(connection, address, null, next, refuse);
    }

    private async Task ServeAsync(
        ConnectionContext connection, IPAddress? client, TrustedNetworks? proxies, ConnectionDelegate next, ConnectionDelegate? refuse)
    {
        var load = client is null ? null : clients.Rent(new ClientKey(client));
        var count = refuse is null ? null : load?.Connections;
        try
        {
            if (count is null || count.TryEnter(options.ConnectionsPerClient))
            {
                try
                {
                    connection.Features.Set(new ConnectionClient(load, proxies) { Address = client });
                    await next(connection);
                }
                finally
                {
                    count?.Exit();
                }
            }
            else
            {
                metrics.Hit(Limit.ConnectionsPerClient, new ClientKey(client!).ToString());
                await refuse!(connection);
            }
        }
        finally
        {
            load?.Return();
        }
    }
}
