using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Pico.Server.Limits.Memory;

namespace Pico.Server.Proxy.General.Uploads;

/// <summary>A connection feature with the open uploads that share one HTTP/2 connection window. Thread-safe.</summary>
internal sealed class ConnectionUploads(UploadWatcher watcher)
{
    private const string ForWindow =
        "An upload was reset: the service did not read it, which held up another endpoint's request on the same HTTP/2 connection.";

    /// <summary>A connection's window before any WINDOW_UPDATE (RFC 9113 6.9.2).</summary>
    private const int InitialWindow = 65_535;

    private readonly Lock _lock = new();
    private readonly Dictionary<int, Upload> _open = []; // by stream; under _lock
    private bool _isQueued;
    private bool _hasArrival;
    private long _window = InitialWindow; // what the client may still send

    // Only UploadWatcher's polls use these, one at a time.
    private TimeSpan _arrivalAt;
    private UploadSample[] _samples = []; // each poll overwrites them

    /// <summary>Begins to watch what the client of <paramref name="context"/> sends. Null if it sends nothing, or not by HTTP/2.</summary>
    public static Upload? Begin(HttpContext context, string endpointId)
    {
        var features = context.Features;
        if (features.Get<ConnectionUploads>() is not { } connection)
            return null;

        var connect = features.Get<IHttpExtendedConnectFeature>() is { IsExtendedConnect: true } extended ? extended : null;
        var sends = connect is not null || features.Get<IHttpRequestBodyDetectionFeature>()?.CanHaveBody == true;
        if (!sends)
            return null;

        var upload = new Upload(connection, context, endpointId, connect is null ? context.Request.BodyReader : null);
        if (connect is null)
            features.Set<IRequestBodyPipeFeature>(new UploadReader(context.Request.BodyReader, upload));
        else
            features.Set<IHttpExtendedConnectFeature>(new UploadConnect(connect, upload));
        lock (connection._lock)
            connection._open.Add(upload.StreamId, upload);
        connection.RequestPoll();
        return upload;
    }

    /// <summary>Forgets an upload whose request has ended.</summary>
    public void Remove(Upload upload)
    {
        lock (_lock)
            _open.Remove(upload.StreamId);
    }

    /// <summary>Records a DATA frame of the client.</summary>
    public void RecordData(int streamId, int bytes)
    {
        if (bytes == 0) // such a frame needs no window
            return;
        Volatile.Write(ref _hasArrival, true);
        Interlocked.Add(ref _window, -bytes);
        Upload? upload;
        lock (_lock)
            upload = _open.GetValueOrDefault(streamId);
        upload?.Receive(bytes);
        RequestPoll();
    }

    /// <summary>Records a WINDOW_UPDATE frame of the server.</summary>
    public void RecordWindowUpdate(int streamId, int increment)
    {
        if (streamId == 0)
            Interlocked.Add(ref _window, increment);
    }

    /// <summary>Puts the connection into the watcher's next poll. Further calls before that poll cost one comparison.</summary>
    public void RequestPoll()
    {
        if (!Volatile.Read(ref _isQueued) && !Interlocked.Exchange(ref _isQueued, true))
            watcher.Add(this);
    }

    /// <summary>Samples the uploads, and resets those that keep the window closed. It asks for another poll unless all wait for their client.</summary>
    public (Upload[] Uploads, UploadSample[] Samples) Poll(TimeSpan now)
    {
        Interlocked.Exchange(ref _isQueued, false);
        var window = Volatile.Read(ref _window);
        if (Interlocked.Exchange(ref _hasArrival, false))
            _arrivalAt = now;
        var (uploads, samples) = SampleAll(now);
        if (Array.Exists(samples, static sample => !sample.WaitsForClient))
            RequestPoll();

        foreach (var index in StallRules.ChooseForWindow(samples, MemoryPlan.OfProcess.Heap, window, now - _arrivalAt))
        {
            uploads[index].Reset(ForWindow);
            samples[index] = samples[index] with { Unread = 0 };
        }

        return (uploads, samples);
    }

    // Thousands of stalled uploads are polled five times a second. Their garbage would cause collections, which all clients wait for.
    private (Upload[] Uploads, UploadSample[] Samples) SampleAll(TimeSpan now)
    {
        Upload[] uploads;
        lock (_lock)
            uploads = [.. _open.Values];

        Array.Resize(ref _samples, uploads.Length);
        var count = 0;
        foreach (var upload in uploads)
        {
            if (upload.Sample(now) is not { } sample)
                continue;
            uploads[count] = upload;
            _samples[count] = sample;
            count++;
        }

        return count == uploads.Length ? (uploads, _samples) : (uploads[..count], _samples[..count]);
    }
}
