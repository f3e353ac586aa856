using System.Buffers;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using Pico.Core;

namespace Pico.Server.Observing.AccessLogs;

/// <summary>Entries as JSON. What is not known is left out.</summary>
/// <remarks>
/// <c>tries</c> appears only if the request took more than one, and <c>upgraded</c> only after an upgrade. <c>requestHeaders</c> and <c>responseHeaders</c>
/// have the headers that the options name. The bytes leave out the bodies of Pico's own errors.
/// </remarks>
internal sealed class JsonAccessLine(AccessLogOptions options, string nodeId, long frequency) : AccessLine(options, nodeId, frequency)
{
    private static readonly JsonEncodedText Time = JsonEncodedText.Encode("time"), Node = JsonEncodedText.Encode("node"), Endpoint = JsonEncodedText.Encode("endpoint"),
        Client = JsonEncodedText.Encode("client"), Method = JsonEncodedText.Encode("method"), Host = JsonEncodedText.Encode("host"), Path = JsonEncodedText.Encode("path"),
        Query = JsonEncodedText.Encode("query"), Protocol = JsonEncodedText.Encode("protocol"), Status = JsonEncodedText.Encode("status"), Error = JsonEncodedText.Encode("error"),
        Upstream = JsonEncodedText.Encode("upstream"), UpstreamId = JsonEncodedText.Encode("upstreamId"), RelayNode = JsonEncodedText.Encode("relayNode"),
        Tries = JsonEncodedText.Encode("tries"), Upgraded = JsonEncodedText.Encode("upgraded"), Wait = JsonEncodedText.Encode("waitMs"), Head = JsonEncodedText.Encode("headMs"),
        Total = JsonEncodedText.Encode("totalMs"), BytesIn = JsonEncodedText.Encode("bytesIn"), BytesOut = JsonEncodedText.Encode("bytesOut"),
        UserAgent = JsonEncodedText.Encode("userAgent"), RequestId = JsonEncodedText.Encode("requestId"), TraceId = JsonEncodedText.Encode("traceId"),
        Subject = JsonEncodedText.Encode("subject"), Destination = JsonEncodedText.Encode("destination"), Session = JsonEncodedText.Encode("session");

    private readonly Utf8JsonWriter _json = new(Stream.Null, new JsonWriterOptions { SkipValidation = true, Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping });
    private readonly ArrayBufferWriter<byte> _joined = new();
    private readonly JsonEncodedText _node = JsonEncodedText.Encode(nodeId);

    /// <inheritdoc/>
    public override void Write(ArrayBufferWriter<byte> output, AccessEntry entry)
    {
        Split(entry, out var path, out var query);
        _json.Reset(output);
        _json.WriteStartObject();
        _json.WriteString(Time, entry.Time.UtcDateTime);
        _json.WriteString(Node, _node);
        Add(Endpoint, entry.EndpointId);
        AddClient(entry);
        Add(Subject, entry.Subject);
        Add(Destination, entry.Destination);
        Add(Session, entry.Session);
        Add(Method, entry.Text(entry.Method));
        Add(Host, entry.Text(entry.Host));
        Add(Path, path);
        Add(Query, query);
        Add(Protocol, entry.Protocol);
        if (entry.Status != 0)
            _json.WriteNumber(Status, entry.Status);
        Add(Error, entry.ErrorCode);
        if (entry.Upstream is { } upstream)
        {
            Add(Upstream, upstream.AgentName);
            Add(UpstreamId, upstream.AgentId);
            Add(RelayNode, upstream.NodeId);
        }

        if (entry.Tries > 1)
            _json.WriteNumber(Tries, entry.Tries);
        if (entry.IsUpgraded)
            _json.WriteBoolean(Upgraded, true);
        AddTime(Wait, Milliseconds(entry, entry.ConnectedAt));
        AddTime(Head, Milliseconds(entry, entry.HeadAt));
        AddTime(Total, Milliseconds(entry, entry.EndedAt));
        _json.WriteNumber(BytesIn, entry.BytesIn);
        _json.WriteNumber(BytesOut, entry.BytesOut);
        Add(UserAgent, entry.Text(entry.UserAgent));
        Add(RequestId, entry.Text(entry.RequestId));
        Add(TraceId, entry.Text(entry.TraceId));
        if (!entry.Headers.IsEmpty)
        {
            AddHeaders("requestHeaders"u8, entry, isResponse: false);
            AddHeaders("responseHeaders"u8, entry, isResponse: true);
        }

        _json.WriteEndObject();
        _json.Flush();
        output.Write("\n"u8);
    }

    /// <inheritdoc/>
    public override void Dispose()
    {
        _json.Dispose();
        base.Dispose();
    }

    private void AddClient(AccessEntry entry)
    {
        Span<byte> address = stackalloc byte[64];
        if (entry.Client is { } client && client.TryFormat(address, out var length))
            _json.WriteString(Client, address[..length]);
    }

    private void Add(JsonEncodedText name, string value)
    {
        if (value.Length == 0)
            return;
        _json.WritePropertyName(name);
        WriteValue(value);
    }

    private void Add(JsonEncodedText name, ReadOnlySpan<byte> value)
    {
        if (value.IsEmpty)
            return;
        _json.WritePropertyName(name);
        WriteValue(value);
    }

    private void WriteValue(ReadOnlySpan<byte> value)
    {
        if (Ascii.IsValid(value))
            _json.WriteStringValue(value);
        else
            WriteValue(Encoding.UTF8.GetString(value));
    }

    // The writer's relaxed encoder passes characters that reverse a terminal's text, or are invisible. The default encoder escapes them.
    private void WriteValue(string value)
    {
        if (PrintableText.Of(value) == value)
            _json.WriteStringValue(value);
        else
            _json.WriteStringValue(JsonEncodedText.Encode(Encoding.UTF8.GetBytes(value)));
    }

    private void AddTime(JsonEncodedText name, double milliseconds)
    {
        if (milliseconds >= 0)
            _json.WriteNumber(name, milliseconds);
    }

    // One member for a header, however often it came: Elasticsearch refuses an entry that has a name twice. Its values are joined as HTTP joins them (RFC 9110 section 5.3), since Loki leaves arrays out.
    private void AddHeaders(ReadOnlySpan<byte> name, AccessEntry entry, bool isResponse)
    {
        var begun = false;
        for (var i = 0; i < entry.Headers.Length; i++)
        {
            ref readonly var kept = ref entry.Headers[i];
            if (kept.IsResponse != isResponse || Count(entry.Headers[..i], kept) > 0)
                continue;
            if (!begun)
                _json.WriteStartObject(name);
            begun = true;
            _json.WritePropertyName(Names(isResponse)[kept.Header]);
            WriteValue(Count(entry.Headers[i..], kept) == 1 ? Value(entry, kept) : Join(entry, kept));
        }

        if (begun)
            _json.WriteEndObject();
    }

    private ReadOnlySpan<byte> Join(AccessEntry entry, in (short Header, bool IsResponse, TextSlice Value) first)
    {
        _joined.ResetWrittenCount();
        foreach (ref readonly var kept in entry.Headers)
        {
            if (!IsSame(kept, first) || kept.Value.IsEmpty)
                continue;
            if (_joined.WrittenCount > 0)
                _joined.Write(", "u8);
            _joined.Write(Value(entry, kept));
        }

        return _joined.WrittenSpan;
    }

    private static int Count(ReadOnlySpan<(short Header, bool IsResponse, TextSlice Value)> headers, in (short Header, bool IsResponse, TextSlice Value) wanted)
    {
        var count = 0;
        foreach (ref readonly var kept in headers)
            count += IsSame(kept, wanted) ? 1 : 0;
        return count;
    }

    private static bool IsSame(in (short Header, bool IsResponse, TextSlice Value) one, in (short Header, bool IsResponse, TextSlice Value) other) =>
        one.Header == other.Header && one.IsResponse == other.IsResponse;
}
