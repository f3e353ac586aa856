using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Features;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Pico.AspNetCore.Configuration;
using Pico.AspNetCore.Observing;

namespace Pico.AspNetCore.Hosting;

/// <summary>
/// Wraps the application's server, and runs a second server for the tunnels.
/// Adding a listener to the application's own server instead would override <c>ASPNETCORE_URLS</c> and the launch profile.
/// <code>
///   own ports ──▶ (1) the application's own server ───────────────────────────▶ the application
///   tunnels ──▶ (3) agent ──▶ a stream is a connection ──▶ (2) TunnelServer ──▶ the same application
/// </code>
/// </summary>
/// <param name="own">The application's own server; null if it has none.</param>
/// <param name="services">The application's services.</param>
internal sealed class PicoServer(IServer? own, IServiceProvider services) : IServer
{
    private readonly PicoListener _listener = services.GetRequiredService<PicoListener>();
    private IServer? _startedOwn;
    private TunnelServer? _tunnel;

    /// <inheritdoc/>
    public IFeatureCollection Features { get; } = own?.Features ?? new FeatureCollection();

    /// <summary>Replaces the registered server with a <see cref="PicoServer"/>. The container still creates and disposes the original server.</summary>
    public static void Decorate(IServiceCollection services)
    {
        var key = typeof(PicoServer);
        if (services.LastOrDefault(service => service.ServiceType == typeof(IServer) && !service.IsKeyedService) is { } own)
        {
            services.Remove(own);
            services.Add(own switch
            {
                { ImplementationType: { } type } => ServiceDescriptor.KeyedSingleton(typeof(IServer), key, type),
                { ImplementationFactory: { } create } => ServiceDescriptor.KeyedSingleton(typeof(IServer), key, (provider, _) => create(provider)),
                _ => ServiceDescriptor.KeyedSingleton(typeof(IServer), key, own.ImplementationInstance!),
            });
        }

        services.AddSingleton<IServer>(provider => new PicoServer(provider.GetKeyedService<IServer>(key), provider));
    }

    /// <inheritdoc/>
    public async Task StartAsync<TContext>(IHttpApplication<TContext> application, CancellationToken cancellationToken)
        where TContext : notnull
    {
        var endpoints = ListenedEndpoint.ReadAll(services);
        var logger = services.GetRequiredService<ILoggerFactory>().CreateLogger(Log.Category);
        foreach (var warning in endpoints.SelectMany(endpoint => endpoint.Options.BindingWarnings).Distinct())
            Log.IgnoredOption(logger, warning);

        if (own is not null && Array.TrueForAll(endpoints, endpoint => endpoint.Options.OpenPorts))
        {
            await own.StartAsync(application, cancellationToken).ConfigureAwait(false); // (1)
            _startedOwn = own;
        }
        else if (Features.Get<IServerAddressesFeature>() is { Addresses: { IsReadOnly: false } addresses })
        {
            addresses.Clear(); // the host would log that it listens on them
        }

        _tunnel = new TunnelServer(endpoints, services);
        await _tunnel.StartAsync(application, cancellationToken).ConfigureAwait(false); // (2)
        services.GetRequiredService<PicoMeter>().Publish();
        _listener.Attach(_tunnel.Endpoints); // (3)
    }

    /// <inheritdoc/>
    public Task StopAsync(CancellationToken cancellationToken) =>
        Task.WhenAll(_startedOwn?.StopAsync(cancellationToken) ?? Task.CompletedTask, StopTunnelAsync(cancellationToken));

    /// <inheritdoc/>
    public void Dispose()
    {
        _listener.Abort();
        _tunnel?.Dispose();
    }

    // Drain the agent before stopping Kestrel. Otherwise Kestrel could close a keep-alive stream while a request is in transit, and that request would fail.
    private async Task StopTunnelAsync(CancellationToken cancellationToken)
    {
        _listener.Close();
        await _listener.StopAsync(cancellationToken).ConfigureAwait(false);
        if (_tunnel is not null)
            await _tunnel.StopAsync(cancellationToken).ConfigureAwait(false);
    }
}
