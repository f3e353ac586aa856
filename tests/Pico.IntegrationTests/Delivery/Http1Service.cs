using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Delivery;

/// <summary>A replica's HTTP/1.1 service. It records each arrival, and reacts as the request's plan says.</summary>
internal sealed class Http1Service : IAsyncDisposable
{
    /// <summary>Pico drops an idle stream on which bytes arrive. So an answer that nobody has asked for waits until the stream may have a new client.</summary>
    private static readonly TimeSpan StrayDelay = TimeSpan.FromMilliseconds(400);

    private readonly int _replica;
    private readonly History _history;
    private readonly RawService _listener;
    private readonly Dictionary<RawConnection, int?> _latestRequests = []; // also the lock
    private bool _isStopped;

    /// <summary>Starts to listen.</summary>
    public Http1Service(int replica, int port, History history)
    {
        (_replica, _history) = (replica, history);
        _listener = RawService.Start(ServeAsync, port);
    }

    /// <summary>Closes the port and all connections. Nothing arrives afterwards.</summary>
    public async ValueTask DisposeAsync()
    {
        await _listener.DisposeAsync();
        RawConnection[] connections;
        lock (_latestRequests)
        {
            _isStopped = true;
            connections = [.. _latestRequests.Keys];
            foreach (var connection in connections)
                RecordClose(connection);
        }

        foreach (var connection in connections)
            await connection.DisposeAsync();
    }

    private static string FormatHead(int status, int stamp, string headers = "") =>
        $"HTTP/1.1 {status} Status\r\n{Stamp.Header}: {stamp}\r\nContent-Length: {Stamp.FormatBody(stamp).Length}\r\n{headers}\r\n";

    private static string FormatBody(PlannedRequest request) => request.Method == "HEAD" ? "" : Stamp.FormatBody(request.Number);

    private static string FormatAnswer(int status, PlannedRequest request, string headers = "") =>
        FormatHead(status, request.Number, headers) + FormatBody(request);

    private static async Task AnswerStrayAsync(RawConnection connection)
    {
        await Task.Delay(StrayDelay, TimeProvider.System);
        await connection.SendAsync(FormatHead(400, Stamp.Nobody) + Stamp.FormatBody(Stamp.Nobody));
    }

    private static async Task AnswerAsync(RawConnection connection, PlannedRequest request)
    {
        if (request.Reaction == Reaction.AnswerInParts)
        {
            await connection.SendAsync(FormatHead(200, request.Number));
            await Task.Delay(request.Method == "HEAD" ? TimeSpan.Zero : request.ServiceDelay, TimeProvider.System);
            await connection.SendAsync(FormatBody(request));
            return;
        }

        if (request.Reaction == Reaction.AnswerLate)
            await Task.Delay(request.ServiceDelay, TimeProvider.System);
        await connection.SendAsync(FormatAnswer(200, request));
    }

    /// <summary>Reads the body and answers, in the planned order.</summary>
    private static async Task ExchangeAsync(RawConnection connection, Http1Head head, PlannedRequest request)
    {
        var hasExpect = head.Find("Expect") is not null;
        if (request.Reaction is Reaction.Refuse or Reaction.RefuseAndRead)
        {
            await connection.SendAsync(FormatAnswer(413, request));
            if (!hasExpect || request.Reaction == Reaction.RefuseAndRead)
                await head.ReadBodyAsync(connection);
            return;
        }

        if (hasExpect && request.Reaction != Reaction.IgnoreExpect)
            await connection.SendAsync("HTTP/1.1 100 Continue\r\n\r\n");
        if (request.Reaction == Reaction.AnswerEarly)
        {
            await AnswerAsync(connection, request);
            await head.ReadBodyAsync(connection);
            return;
        }

        var isOwnBody = await head.ReadBodyAsync(connection) == request.FormatBody();
        await (isOwnBody ? AnswerAsync(connection, request) : AnswerStrayAsync(connection));
    }

    private async Task ServeAsync(RawConnection connection)
    {
        try
        {
            var staysOpen = TryAdmit(connection, request: null);
            while (staysOpen)
                staysOpen = await ServeRequestAsync(connection);
        }
        catch (OperationCanceledException)
        {
            RecordClose(connection); // a read has timed out
        }
        finally
        {
            lock (_latestRequests)
                _latestRequests.Remove(connection);
        }
    }

    /// <summary>True if the connection stays open.</summary>
    private async Task<bool> ServeRequestAsync(RawConnection connection)
    {
        var head = new Http1Head(await connection.ReadHeadAsync());
        if (_history.FindRequest(head.GetWord(0), head.GetWord(1).Split('?')[0]) is not { } request)
        {
            await AnswerStrayAsync(connection);
            return true;
        }

        if (!TryAdmit(connection, request))
            return false;
        switch (request.Reaction)
        {
            case Reaction.CloseInstead when !_history.Has<ClosedByService>(request.Number):
                RecordClose(connection);
                return false;
            case Reaction.AnswerEarlyAndClose:
                RecordClose(connection); // an unread body makes the close a reset, which can destroy the answer
                await connection.SendAsync(FormatAnswer(200, request, "Connection: close\r\n"));
                return false;
            case Reaction.CloseWhenIdle:
                await ExchangeAsync(connection, head, request);
                await Task.Delay(request.ServiceDelay, TimeProvider.System);
                return false;
            default:
                await ExchangeAsync(connection, head, request);
                return true;
        }
    }

    /// <summary>Records a new connection, or a request's arrival on it. False once the service has stopped.</summary>
    private bool TryAdmit(RawConnection connection, PlannedRequest? request)
    {
        lock (_latestRequests)
        {
            if (_isStopped)
                return false;
            _latestRequests[connection] = request?.Number;
            if (request is not null)
                _history.Record(new Arrived(request.Number, _replica));
            return true;
        }
    }

    private void RecordClose(RawConnection connection)
    {
        lock (_latestRequests)
        {
            if (_latestRequests.GetValueOrDefault(connection) is { } number)
                _history.Record(new ClosedByService(number, _replica));
        }
    }
}
