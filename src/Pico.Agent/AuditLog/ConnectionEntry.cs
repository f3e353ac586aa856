using System.Buffers;
using System.Globalization;
using System.Net;
using System.Text.Json;
using Pico.Tunnel.Streams;

namespace Pico.Agent.AuditLog;

/// <summary>The connection log's data for one connection, filled in while the connection lasts.</summary>
/// <param name="endpoint">The endpoint's ID.</param>
/// <param name="caller">The client's address as the server reports it; null on a connection that HTTP clients share.</param>
/// <param name="time">The clock.</param>
internal sealed class ConnectionEntry(string endpoint, IPEndPoint? caller, TimeProvider time)
{
    private DateTimeOffset _began = time.GetUtcNow();
    private long _timestamp = time.GetTimestamp();
    private long _endedAt;
    private int _attempts = 1;

    /// <summary>The endpoint's ID.</summary>
    public string Endpoint => endpoint;

    /// <summary>The client's address as the server reports it.</summary>
    public IPEndPoint? Caller => caller;

    /// <summary>True if the caller's address has a port, and so identifies one connection. A load balancer may hide the port.</summary>
    public bool IsOneCaller => caller is { Port: > 0 };

    /// <summary>The endpoint's service, or what the client of a proxy endpoint has asked for; null if it asked for nothing.</summary>
    public string? Destination { get; set; }

    /// <summary>The subject of the client's token as the server reports it; null if it does not.</summary>
    public string? Subject { get; init; }

    /// <summary>The address that the agent has connected to; null if it has not.</summary>
    public EndPoint? Address { get; set; }

    /// <summary>The bytes in both directions.</summary>
    public StreamTraffic Traffic { get; } = new();

    /// <summary>Records the end time. The log line may be written later.</summary>
    public void RecordEnd() => _endedAt = time.GetTimestamp();

    /// <summary>Merges the attempts of <paramref name="earlier"/> into this entry, and keeps the earliest start time.</summary>
    public void TakeOver(ConnectionEntry earlier)
    {
        _attempts += earlier._attempts;
        if (earlier._timestamp < _timestamp)
            (_began, _timestamp) = (earlier._began, earlier._timestamp);
    }

    /// <summary>One line of JSON in ASCII, so that nothing a client sent can look like another line.</summary>
    public byte[] ToLine(Outcome outcome)
    {
        var line = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(line))
        {
            json.WriteStartObject();
            json.WriteString("time", _began.UtcDateTime.ToString("yyyy-MM-dd'T'HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture));
            json.WriteString("endpoint", endpoint);
            json.WriteString("destination", Destination);
            json.WriteString("address", Address?.ToString());
            json.WriteString("caller", caller?.ToString());
            if (Subject is not null)
                json.WriteString("subject", Subject);
            json.WriteNumber("bytesToService", Traffic.Received);
            json.WriteNumber("bytesFromService", Traffic.Sent);
            var until = outcome.Result == ConnectionResult.Open ? time.GetTimestamp() : _endedAt;
            json.WriteNumber("durationMs", (long)time.GetElapsedTime(_timestamp, until).TotalMilliseconds);
            json.WriteString("result", outcome.Result.ToString().ToLowerInvariant());
            if (outcome.Reason.Length > 0)
                json.WriteString("reason", outcome.Reason);
            if (_attempts > 1)
                json.WriteNumber("attempts", _attempts);
            json.WriteEndObject();
        }

        return [.. line.WrittenSpan, (byte)'\n'];
    }
}
