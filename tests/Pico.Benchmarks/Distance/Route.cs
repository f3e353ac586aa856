using Pico.TestSupport.Lines;

namespace Pico.Benchmarks.Distance;

/// <summary>A line of its own with a service at its end, which clients reach through Pico or directly.</summary>
internal sealed class Route : IAsyncDisposable
{
    private Route(Line line, PicoSetup? setup, TimeProvider time)
    {
        (Line, Time) = (line, time);
        Service = new(line.Site);
        Pico = setup is null ? null : new(line, setup, time);
    }

    public Line Line { get; }

    public TimeProvider Time { get; }

    public SiteService Service { get; }

    /// <summary>Null if clients go directly.</summary>
    public PicoOverLine? Pico { get; }

    /// <summary>Makes a route through Pico, or a direct one with CUBIC if <paramref name="setup"/> is null.</summary>
    public static Task<Route> StartAsync(LineShape shape, PicoSetup? setup, TimeProvider time, CancellationToken cancellationToken) =>
        StartAsync(shape, setup, setup is { WithoutBbr: false } ? null : Line.Cubic, time, cancellationToken);

    /// <summary>Makes a route whose line allows only <paramref name="congestionControl"/>, or any if that is null.</summary>
    public static async Task<Route> StartAsync(
        LineShape shape, PicoSetup? setup, string? congestionControl, TimeProvider time, CancellationToken cancellationToken)
    {
        var route = new Route(await Line.CreateAsync(shape, time, congestionControl), setup, time);
        try
        {
            await route.Service.StartAsync(cancellationToken);
            await (route.Pico?.StartAsync(cancellationToken) ?? Task.CompletedTask);
            return route;
        }
        catch
        {
            await route.DisposeAsync();
            throw;
        }
    }

    /// <summary>A new client of the HTTP service, by way of an HTTP endpoint.</summary>
    public LineClient Http() => Client(PicoOverLine.HttpPort, SiteService.HttpPort);

    /// <summary>A new client of the HTTP service, by way of a TCP endpoint. Its connection is one stream, as that of a database pool is.</summary>
    public LineClient Tcp() => Client(PicoOverLine.TcpPort, SiteService.HttpPort);

    /// <summary>A new client of the HTTP service that shares the line with Pico, but does not use it.</summary>
    public LineClient Direct() => new(Line.Cloud, Line.PublicHost, SiteService.HttpPort);

    /// <summary>A new client of the gRPC service.</summary>
    public LineClient Grpc() => Client(PicoOverLine.GrpcPort, SiteService.GrpcPort);

    /// <summary>A new client of the echo.</summary>
    public LineClient Echo() => Client(PicoOverLine.EchoPort, SiteService.EchoPort);

    public async ValueTask DisposeAsync()
    {
        await (Pico?.DisposeAsync() ?? ValueTask.CompletedTask);
        await Service.DisposeAsync();
        await Line.DisposeAsync();
    }

    private LineClient Client(int picoPort, int servicePort) =>
        Pico is null ? new(Line.Cloud, Line.PublicHost, servicePort) : new(Line.Cloud, "127.0.0.1", picoPort);
}
