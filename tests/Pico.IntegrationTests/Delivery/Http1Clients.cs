using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Delivery;

/// <summary>The HTTP/1.1 clients of one server. They write each byte themselves, so no library repeats a request. They share their idle connections.</summary>
internal sealed class Http1Clients(Uri server, History history) : IAsyncDisposable
{
    private readonly ConcurrentQueue<RawConnection> _idle = [];

    /// <summary>Sends a request once, and records what becomes of it.</summary>
    public async Task SendAsync(PlannedRequest request)
    {
        if (await RentAsync(request) is not { } connection)
            return;
        var exchange = ExchangeAsync(connection, request);
        await ((Task)exchange).WaitAsync(request.Patience, TimeProvider.System).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!exchange.IsCompleted)
        {
            await LeaveAsync(connection, request);
            await exchange;
        }
        else if (await exchange)
        {
            _idle.Enqueue(connection);
        }
        else
        {
            await connection.DisposeAsync();
        }
    }

    public async ValueTask DisposeAsync()
    {
        while (_idle.TryDequeue(out var connection))
            await connection.DisposeAsync();
    }

    private static bool IsConnectionEnd(Exception e) => e is IOException or SocketException or ObjectDisposedException or OperationCanceledException;

    private static string FormatHead(PlannedRequest request)
    {
        var framing = request.Body switch
        {
            null => "",
            { IsChunked: true } => "Transfer-Encoding: chunked\r\n",
            _ => $"Content-Length: {request.FormatBody().Length}\r\n",
        };
        var expect = request.Body is { HasExpect: true } ? "Expect: 100-continue\r\n" : "";
        return $"{request.Method} {request.FormatTarget()} HTTP/1.1\r\nHost: {request.Endpoint.Host}\r\n{framing}{expect}\r\n";
    }

    private static string FrameBody(PlannedRequest request)
    {
        var body = request.FormatBody();
        if (request.Body is not { IsChunked: true })
            return body;
        return string.Concat(body.Chunk(8_000).Select(chunk => $"{chunk.Length:x}\r\n{new string(chunk)}\r\n")) + "0\r\n\r\n";
    }

    /// <summary>Waits until a body that follows its head is due. False if a final status has come in place of 100 (Continue).</summary>
    private static async Task<bool> WaitForTurnAsync(PlannedBody body, Task<bool> continued)
    {
        if (body.Timing == BodyTiming.AfterHead)
        {
            await Task.Delay(PlannedBody.Delay, TimeProvider.System);
            return true;
        }

        await ((Task)continued).WaitAsync(PlannedBody.ContinueTimeout, TimeProvider.System).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return !continued.IsCompleted || await continued;
    }

    private async Task<RawConnection?> RentAsync(PlannedRequest request)
    {
        if (!request.HasNewConnection && _idle.TryDequeue(out var idle))
            return idle;
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            using var deadline = Deadline.After(PlannedRequest.FullPatience);
            await socket.ConnectAsync(IPAddress.Parse(server.Host), server.Port, deadline.Token);
            return new(socket);
        }
        catch (Exception e) when (IsConnectionEnd(e))
        {
            socket.Dispose();
            history.Record(new Failed(request.Number, e.Message));
            return null;
        }
    }

    private async Task LeaveAsync(RawConnection connection, PlannedRequest request)
    {
        if (request.Departure == Departure.Reset)
            connection.Reset();
        await connection.DisposeAsync();
        history.Record(new Left(request.Number, request.Departure));
    }

    /// <summary>True if the connection can carry another request.</summary>
    private async Task<bool> ExchangeAsync(RawConnection connection, PlannedRequest request)
    {
        var continued = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
        var writing = WriteRequestAsync(connection, request, continued.Task);
        var staysOpen = false;
        try
        {
            staysOpen = await ReadAnswerAsync(connection, request, continued);
        }
        catch (Exception e) when (IsConnectionEnd(e))
        {
            history.Record(new Failed(request.Number, e.Message.ReplaceLineEndings(" ")));
        }

        continued.TrySetResult(false);
        return await writing && staysOpen;
    }

    /// <summary>True if the whole request is written, and another may follow it.</summary>
    private async Task<bool> WriteRequestAsync(RawConnection connection, PlannedRequest request, Task<bool> continued)
    {
        try
        {
            if (request.Body is { Timing: not BodyTiming.WithHead } body)
            {
                await WriteAsync(FormatHead(request));
                if (!await WaitForTurnAsync(body, continued))
                    return false;
                await WriteAsync(FrameBody(request));
            }
            else
            {
                await WriteAsync(FormatHead(request) + FrameBody(request));
            }

            if (request.Departure != Departure.HalfClose)
                return true;
            connection.EndSending();
            return false;
        }
        catch (Exception e) when (IsConnectionEnd(e))
        {
            return false; // an early answer may still be there to read
        }

        async Task WriteAsync(string text)
        {
            await connection.SendAsync(text);
            history.Record(new Wrote(request.Number));
        }
    }

    /// <summary>True if the server keeps the connection.</summary>
    private async Task<bool> ReadAnswerAsync(RawConnection connection, PlannedRequest request, TaskCompletionSource<bool> continued)
    {
        var head = new Http1Head(await connection.ReadHeadAsync());
        while (head.GetWord(1) == "100")
        {
            continued.TrySetResult(true);
            head = new(await connection.ReadHeadAsync());
        }

        continued.TrySetResult(false);
        if (head.GetWord(0) != "HTTP/1.1" || !int.TryParse(head.GetWord(1), out var status))
        {
            history.Record(new ReadOtherBody(request.Number, head.GetWord(0)));
            return false;
        }

        var stamp = head.FindNumber(Stamp.Header);
        history.Record(new Answered(request.Number, status, stamp));
        var staysOpen = !"close".Equals(head.Find("Connection"), StringComparison.OrdinalIgnoreCase);
        if (request.Method == "HEAD")
            return staysOpen;

        var isFramed = head.IsChunked || head.ContentLength is not null;
        var body = isFramed ? await head.ReadBodyAsync(connection) : await connection.ReadToEndAsync();
        Stamp.CheckBody(history, request.Number, stamp, body);
        return staysOpen && isFramed;
    }
}
