using Microsoft.AspNetCore.Server.Kestrel.Core;
using Pico.Server.Limits.Memory;
using Pico.Server.Proxy;
using Pico.Server.Proxy.General.Uploads;

namespace Pico.Server.Hosting;

/// <summary>Kestrel's limits for a proxy in production, each with its reason.</summary>
internal static class KestrelSettings
{
    public static void Apply(KestrelServerOptions kestrel, ProxyOptions options)
    {
        kestrel.AddServerHeader = false; // the service's own header passes
        kestrel.AllowSynchronousIO = false;
        kestrel.AllowResponseHeaderCompression = true;

        var limits = kestrel.Limits;
        limits.MaxRequestBodySize = null; // bodies are streamed
        limits.MinRequestBodyDataRate = null; // slow is not broken: the idle time-out decides
        limits.MinResponseDataRate = null;
        limits.MaxConcurrentConnections = null; // clients are counted where they come in, admin and agents never refused
        limits.MaxConcurrentUpgradedConnections = null;
        limits.MaxRequestLineSize = options.MaxRequestHeadSize;
        limits.MaxRequestHeadersTotalSize = options.MaxRequestHeadSize;
        limits.MaxRequestHeaderCount = options.MaxRequestHeadSize / 16; // the size is the limit
        limits.KeepAliveTimeout = TimerOf(options.KeepAliveTimeout);
        limits.RequestHeadersTimeout = TimerOf(options.RequestHeadTimeout);

        limits.Http2.MaxStreamsPerConnection = 256;
        limits.Http2.InitialStreamWindowSize = StallRules.StreamWindow;
        limits.Http2.InitialConnectionWindowSize = StallRules.ConnectionWindow(MemoryPlan.OfProcess.Heap);
        limits.Http2.MaxRequestHeaderFieldSize = options.MaxRequestHeadSize;
        limits.Http2.KeepAlivePingDelay = TimeSpan.FromSeconds(30); // under the idle limits of common load balancers
        // A ping waits behind all data that a slow client has not read, also in a balancer's buffers. So TCP finds a dead client, as for HTTP/1.1.
        limits.Http2.KeepAlivePingTimeout = Timeout.InfiniteTimeSpan;
    }

    private static TimeSpan TimerOf(TimeSpan option) => option > TimeSpan.Zero ? option : Timeout.InfiniteTimeSpan;
}
