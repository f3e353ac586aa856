using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Pico.Core;
using Pico.Server.Errors;

namespace Pico.Server.Node;

/// <summary>The ports of one server: what was configured, and where they really are.</summary>
internal sealed class Listeners(IReadOnlyDictionary<ServerPort, string> configured)
{
    private readonly Dictionary<ServerPort, ListenOptions> _bound = [];
    private readonly List<(ListenOptions Options, ServerPort Port)> _all = [];

    /// <summary>Tells Kestrel to listen on <paramref name="port"/>, if it is configured.</summary>
    public void Listen(KestrelServerOptions kestrel, ServerPort port, Action<ListenOptions> configure)
    {
        var value = configured[port];
        if (value.Length == 0)
            return;
        if (!BindAddress.TryParse(value, out var address))
            throw new InvalidOptionsException([new(port.OptionKey, value, BindAddress.Rule)]);

        // Listening on any address is both families' where the machine has both, else that of the one it has.
        Action<ListenOptions> listen = listening =>
        {
            _bound.TryAdd(port, listening);
            _all.Add((listening, port));
            configure(listening);
        };
        if (address.IsAny)
            kestrel.ListenAnyIP(address.EndPoint.Port, listen);
        else
            kestrel.Listen(address.EndPoint, listen);

        // localhost is both loopbacks, for programs differ in which they try; ::1 only where it can be had, and no other port of this server is meant to be there.
        var second = new IPEndPoint(IPAddress.IPv6Loopback, address.EndPoint.Port);
        if (address.IsLocalhost && second.Port != 0 && !IsTaken(second) && Try(second) is null)
            kestrel.Listen(second, listen);
    }

    private bool IsTaken(IPEndPoint address) =>
        configured.Values.Any(value => BindAddress.TryParse(value, out var other) && !other.IsAny && other.EndPoint.Equals(address));

    /// <summary>The port that Kestrel is about to bind at <paramref name="endpoint"/>. Addresses with port 0 can be equal, so the object counts.</summary>
    public ServerPort PortOf(EndPoint endpoint) => _all.First(l => ReferenceEquals(l.Options.EndPoint, endpoint)).Port;

    /// <summary>Where <paramref name="port"/> listens.</summary>
    public IPEndPoint AddressOf(ServerPort port) =>
        _bound.GetValueOrDefault(port)?.IPEndPoint ?? throw new InvalidOperationException($"The {port.Name} port is not listening.");

    /// <summary>Explains a failed start and names the option. Kestrel's exceptions do not always name the address, so this tries to bind each one.</summary>
    public string Explain(Exception exception)
    {
        foreach (var port in _bound.Keys)
        {
            var value = configured[port];
            if (BindAddress.TryParse(value, out var address) && Try(address.EndPoint) is { } error)
                return $"{port.OptionKey}: cannot listen on '{value}': {Words(error)}";
        }

        return $"The server cannot start: {exception.Message}";
    }

    private static SocketException? Try(IPEndPoint address)
    {
        try
        {
            using var socket = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
            if (address.AddressFamily == AddressFamily.InterNetworkV6 && address.Address.Equals(IPAddress.IPv6Any))
                socket.DualMode = true;
            socket.Bind(address);
            return null;
        }
        catch (SocketException error)
        {
            return error;
        }
    }

    internal static string Words(SocketException error) => error.SocketErrorCode switch
    {
        SocketError.AddressAlreadyInUse => "the address is already in use.",
        SocketError.AddressNotAvailable => "the address is not assigned to this host.",
        SocketError.AccessDenied => "permission denied (ports below 1024 require a capability).",
        SocketError.TooManyOpenSockets => "the process is near its file descriptor limit (ulimit -n, LimitNOFILE).",
        _ => error.Message,
    };
}
