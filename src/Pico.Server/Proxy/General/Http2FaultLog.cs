using System.Collections.Frozen;
using System.Net;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.Extensions.Logging;
using Pico.Server.Limits;

namespace Pico.Server.Proxy.General;

/// <summary>
/// Names the client that broke HTTP/2. Kestrel ends the whole connection then, even where one malformed request would be a matter of its own stream (RFC 9113 8.1.1): a gateway that sends many
/// users' requests on one connection loses all of them, and its operator needs to know whose fault it was.
/// </summary>
internal sealed partial class Http2FaultLog(TimeProvider time, ILogger<Http2FaultLog> logger)
{
    /// <summary>The attribute in which Kestrel says why a connection ended (the semantic conventions of OpenTelemetry for <c>kestrel.connection.duration</c>).</summary>
    private const string ErrorType = "error.type";

    private const string KeepAliveTimeout = "keep_alive_timeout";

    /// <summary>What ends connections though nobody broke the protocol.</summary>
    private static readonly FrozenSet<string> Ordinary = FrozenSet.Create(
        "connection_reset", "io_error", KeepAliveTimeout, "request_headers_timeout", "aborted_by_app", "app_shutdown_timeout", "write_canceled",
        "server_timeout");

    private LogThrottle _throttle;

    /// <summary>True if Kestrel has ended <paramref name="connection"/> because no request came. Ask inside of <see cref="OnConnectionAsync"/>.</summary>
    public static bool HasEndedIdle(ConnectionContext connection) =>
        connection.Features.Get<IConnectionMetricsTagsFeature>()?.Tags.Any(static tag => tag is { Key: ErrorType, Value: KeepAliveTimeout }) == true;

    /// <summary>Runs a connection and logs how it ended.</summary>
    public async Task OnConnectionAsync(ConnectionContext connection, ConnectionDelegate next)
    {
        var tags = connection.Features.Get<IConnectionMetricsTagsFeature>();
        if (tags is null) // nobody asks for Kestrel's metrics
            connection.Features.Set(tags = new ConnectionTags());
        await next(connection);
        foreach (var (name, value) in tags.Tags)
        {
            if (name == ErrorType && value is string reason && !Ordinary.Contains(reason) && _throttle.TryTake(time))
                LogBroken(connection.RemoteEndPoint, reason, connection.ConnectionId);
        }
    }

    [LoggerMessage(2121, LogLevel.Information,
        "HTTP/2 protocol error from client {RemoteEndPoint} ({Reason}); closed connection {ConnectionId} and aborted all its requests.")]
    private partial void LogBroken(EndPoint? remoteEndPoint, string reason, string connectionId);

    private sealed class ConnectionTags : IConnectionMetricsTagsFeature
    {
        public ICollection<KeyValuePair<string, object?>> Tags { get; } = [];
    }
}
