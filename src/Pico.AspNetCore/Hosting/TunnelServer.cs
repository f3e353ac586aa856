using System.Buffers;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Pico.Agent.Endpoints;
using Pico.AspNetCore.Configuration;
using Pico.AspNetCore.Requests;
using Pico.AspNetCore.Transport;

namespace Pico.AspNetCore.Hosting;

/// <summary>A Kestrel whose connections are the tunnels' streams. It runs as long as the application, also while no tunnel is open.</summary>
internal sealed class TunnelServer : IDisposable
{
    // An infinite time-out would overflow Kestrel's deadline, which would then expire at once.
    private static readonly TimeSpan LongestWait = TimeSpan.FromDays(2);

    private readonly MemoryPool<byte> _pool;
    private readonly KestrelServer _kestrel;

    /// <summary>Prepares a listener for each of <paramref name="endpoints"/>.</summary>
    public TunnelServer(ListenedEndpoint[] endpoints, IServiceProvider services)
    {
        _pool = services.GetService<IMemoryPoolFactory<byte>>()?.Create(new MemoryPoolOptions { Owner = "pico" }) ?? MemoryPool<byte>.Shared;
        var options = Derive(services.GetRequiredService<IOptions<KestrelServerOptions>>().Value);
        options.ApplicationServices = services;
        Endpoints = Array.ConvertAll(endpoints, endpoint =>
        {
            var listener = new StreamListener(new PicoFeature(endpoint.Spec.Id, endpoint.Options.PathPrefixes), _pool);
            var protocols = endpoint.Options.Protocol == PicoProtocol.H2C ? HttpProtocols.Http2 : HttpProtocols.Http1;
            options.Listen(listener.EndPoint, listen => listen.Protocols = protocols);
            return endpoint with { Spec = endpoint.Spec with { Target = new InProcessTarget(listener) } };
        });
        var wrapped = new OptionsWrapper<KestrelServerOptions>(options);
        _kestrel = new KestrelServer(wrapped, new StreamListener.Factory(), services.GetRequiredService<ILoggerFactory>());
    }

    /// <summary>The endpoints, whose streams now lead to this server.</summary>
    public ListenedEndpoint[] Endpoints { get; }

    /// <summary>Begins to serve <paramref name="application"/>.</summary>
    public Task StartAsync<TContext>(IHttpApplication<TContext> application, CancellationToken cancellationToken)
        where TContext : notnull => _kestrel.StartAsync(new TunnelApplication<TContext>(application), cancellationToken);

    /// <summary>Waits for the handlers that still run.</summary>
    public Task StopAsync(CancellationToken cancellationToken) => _kestrel.StopAsync(cancellationToken);

    /// <inheritdoc/>
    public void Dispose()
    {
        _kestrel.Dispose();
        _pool.Dispose();
    }

    /// <summary>Copies the application's limits and HTTP options, but not its ports, certificates or time-outs.</summary>
    private static KestrelServerOptions Derive(KestrelServerOptions own) => new()
    {
        AddServerHeader = own.AddServerHeader,
        AllowHostHeaderOverride = own.AllowHostHeaderOverride,
        AllowResponseHeaderCompression = own.AllowResponseHeaderCompression,
        AllowSynchronousIO = own.AllowSynchronousIO,
        DisableStringReuse = own.DisableStringReuse,
        RequestHeaderEncodingSelector = own.RequestHeaderEncodingSelector,
        ResponseHeaderEncodingSelector = own.ResponseHeaderEncodingSelector,
        Limits =
        {
            MaxConcurrentConnections = own.Limits.MaxConcurrentConnections,
            MaxConcurrentUpgradedConnections = own.Limits.MaxConcurrentUpgradedConnections,
            MaxRequestBodySize = own.Limits.MaxRequestBodySize,
            MaxRequestBufferSize = own.Limits.MaxRequestBufferSize,
            MaxRequestHeaderCount = own.Limits.MaxRequestHeaderCount,
            MaxRequestHeadersTotalSize = own.Limits.MaxRequestHeadersTotalSize,
            MaxRequestLineSize = own.Limits.MaxRequestLineSize,
            MaxResponseBufferSize = own.Limits.MaxResponseBufferSize,

            // The node enforces client time-outs, and closes idle streams. A time-out here would abort streams while their tunnel resumes.
            KeepAliveTimeout = LongestWait,
            RequestHeadersTimeout = LongestWait,
            MinRequestBodyDataRate = null,
            MinResponseDataRate = null,
            Http2 =
            {
                HeaderTableSize = own.Limits.Http2.HeaderTableSize,
                InitialConnectionWindowSize = own.Limits.Http2.InitialConnectionWindowSize,
                InitialStreamWindowSize = own.Limits.Http2.InitialStreamWindowSize,
                MaxFrameSize = own.Limits.Http2.MaxFrameSize,
                MaxRequestHeaderFieldSize = own.Limits.Http2.MaxRequestHeaderFieldSize,
                MaxStreamsPerConnection = own.Limits.Http2.MaxStreamsPerConnection,
            },
        },
    };
}
