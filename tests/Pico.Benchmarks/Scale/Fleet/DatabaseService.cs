using System.CommandLine;
using System.Net;
using System.Net.Sockets;

namespace Pico.Benchmarks.Scale.Fleet;

/// <summary>The customers' TCP service. A connection's first byte says what it does from then on.</summary>
internal sealed class DatabaseService : IDisposable
{
    /// <summary>Gives back what comes.</summary>
    public const byte Echo = (byte)'e';

    /// <summary>Sends without end.</summary>
    public const byte Download = (byte)'d';

    /// <summary>Reads without end.</summary>
    public const byte Upload = (byte)'u';

    /// <summary>Reads nothing more, and never answers. A PUT request begins with this byte too.</summary>
    public const byte Hang = (byte)'P';

    private const string Verb = "database-service";
    private const int EchoSize = 4096;

    private readonly Socket _listener;
    private long _uploaded;

    /// <summary>Listens on loopback with <paramref name="listener"/>, and owns that.</summary>
    public DatabaseService(Socket listener, int port)
    {
        _listener = listener;
        listener.Bind(new IPEndPoint(IPAddress.Loopback, port));
        listener.Listen();
        _ = AcceptAsync();
    }

    /// <summary>The bytes of all uploads so far.</summary>
    public long Uploaded => Volatile.Read(ref _uploaded);

    /// <summary>The hidden verb that runs it in a process of its own, which has its own limit of open files.</summary>
    public static Command CreateVerb()
    {
        var port = new Argument<int>("port");
        var command = new Command(Verb, "The TCP service of a fleet.") { port };
        command.Hidden = true;
        command.SetAction(async (parsed, cancellationToken) =>
        {
            using var service = new DatabaseService(FleetSession.NewSmallSocket(), parsed.GetValue(port));
            await Task.Delay(Timeout.InfiniteTimeSpan, TimeProvider.System, cancellationToken);
        });
        return command;
    }

    /// <summary>Starts that process.</summary>
    public static BackgroundProcess Start(int port) =>
        BackgroundProcess.StartDaemon("database", [Workspace.ThisProgram, Verb, $"{port}"]);

    public void Dispose() => _listener.Dispose();

    private async Task AcceptAsync()
    {
        try
        {
            while (true)
                _ = ServeAsync(await _listener.AcceptAsync());
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // It was disposed of.
        }
    }

    private async Task ServeAsync(Socket socket)
    {
        await using var stream = new NetworkStream(socket, ownsSocket: true);
        try
        {
            var mode = new byte[1];
            await stream.ReadExactlyAsync(mode);
            if (mode[0] == Echo)
            {
                await stream.CopyToAsync(stream, EchoSize);
                return;
            }

            if (mode[0] == Hang)
                await Task.Delay(TimeSpan.FromHours(1), TimeProvider.System);

            var buffer = new byte[64 * 1024];
            while (mode[0] == Download)
                await stream.WriteAsync(buffer);
            while (await stream.ReadAsync(buffer) is > 0 and var count)
                Interlocked.Add(ref _uploaded, count);
        }
        catch (IOException)
        {
            // The client's side judges that.
        }
    }
}
