using System.Net;
using System.Net.Sockets;
using Pico.Benchmarks.Database;
using Pico.Benchmarks.Scale.Fleet;
using Pico.Benchmarks.Targets;

namespace Pico.Benchmarks.Soak;

/// <summary>The customers' services, and their addresses as an agent takes them.</summary>
internal sealed class SoakServices(SoakContext context) : IDisposable
{
    private readonly TcpListener _hung = new(IPAddress.Loopback, 0);
    private DatabaseService? _echo;

    /// <summary>PostgreSQL.</summary>
    public string Database { get; private set; } = "";

    /// <summary>A service that echoes.</summary>
    public string Echo { get; private set; } = "";

    /// <summary>A database that hangs: its kernel takes connections, and nobody reads or closes them.</summary>
    public string Hung => $"tcp://{_hung.LocalEndpoint}";

    /// <summary>nginx.</summary>
    public string Web => $"127.0.0.1:{context.Target.ServicePort}";

    /// <summary>Starts them.</summary>
    public async Task StartAsync()
    {
        context.Own(NginxProcess.StartService(context.Target.Workspace, context.Target.ServicePort));
        var postgres = context.Own(await Postgres.StartAsync());
        var port = Ports.Free();
        _echo = new(new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true }, port);
        _hung.Start();
        (Database, Echo) = ($"tcp://127.0.0.1:{postgres.Port}", $"tcp://127.0.0.1:{port}");
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _hung.Dispose();
        _echo?.Dispose();
    }
}
