using System.Net;
using System.Net.Sockets;
using System.Text;
using Pico.Agent.Dialing;
using Pico.Agent.Local;
using Pico.Configuration.Commands;
using Pico.Core;
using Pico.Core.Net;

namespace Pico.AgentCommands;

/// <summary>Sends HTTP requests to the status port or socket of an agent on this host or in this pod.</summary>
internal static class OwnPort
{
    private const int MaxAnswerLength = 2048;

    // This is about twice the status page of an agent whose 1,000 endpoints are refused by two nodes.
    private const int MaxPageLength = 2 * 1024 * 1024;

    private static readonly TimeSpan PageTimeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan StartPause = TimeSpan.FromMilliseconds(50);

    /// <summary>Sends one request and returns the command's exit code, which is 0 for status 200.</summary>
    /// <param name="bindAddress">The agent's <c>--bind-addr</c>.</param>
    /// <param name="request">The method and the target.</param>
    /// <param name="limit">How long the answer may take.</param>
    /// <param name="awaited">The word for the time-out message, such as "drained" in "has not drained".</param>
    /// <param name="context">Receives error messages.</param>
    /// <param name="startTime">How long the agent may take to open its port.</param>
    public static async Task<int> AskAsync(
        string bindAddress, string request, TimeSpan limit, string awaited, VerbContext context, TimeSpan startTime = default)
    {
        if (AddressOf(bindAddress) is not { } address)
            return context.Fail($"\"{bindAddress}\" is not a valid address: use [host]:port", ExitCode.Usage);
        using var timeout = new CancellationTokenSource(limit, TimeProvider.System);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, context.Stopping);
        try
        {
            var (status, body) = await ExchangeWhenStartedAsync(address, request, startTime, either.Token);
            // The kubelet makes an Event of what a failed probe prints, so include the reason from the response body.
            var why = body.Length > 0 ? $": {PrintableText.Of(body.Trim())}" : "";
            var answer = status.Length > 0 ? $"HTTP/1.1 {status}{why}" : "no HTTP response";
            return status == "200" ? ExitCode.Clean : context.Fail($"the agent at {address} returned {answer}");
        }
        catch (Exception e) when (e is SocketException or IOException)
        {
            return context.Fail($"the agent at {address} (--bind-addr) cannot be reached: {Cause.Of(e.GetBaseException())}");
        }
        catch (OperationCanceledException) when (timeout.IsCancellationRequested)
        {
            return context.Fail($"the agent at {address} has not {awaited} within {limit.TotalSeconds} s");
        }
    }

    /// <summary>Returns the local address at which to reach an agent with this <c>--bind-addr</c>, or null if the value is invalid.</summary>
    public static IPEndPoint? AddressOf(string bindAddress)
    {
        if (!BindAddress.TryParse(bindAddress, out var bind))
            return null;
        var isAny = bind.EndPoint.Address.Equals(IPAddress.IPv6Any) || bind.EndPoint.Address.Equals(IPAddress.Any);
        return isAny ? new IPEndPoint(Loopback.Address, bind.EndPoint.Port) : bind.EndPoint;
    }

    /// <summary>Returns a page's body. Throws <see cref="IOException"/> with the reason if the request fails.</summary>
    public static async Task<string> GetAsync(EndPoint address, string path, CancellationToken cancellationToken)
    {
        using var timeout = new CancellationTokenSource(PageTimeout, TimeProvider.System);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellationToken);
        (string Status, string Body) answer;
        try
        {
            answer = await ExchangeAsync(address, $"GET {path}", MaxPageLength, either.Token);
        }
        catch (Exception e) when (e is SocketException or IOException)
        {
            var cause = address is UnixDomainSocketEndPoint && !File.Exists(address.ToString()) ? "no such file" : Cause.Of(e.GetBaseException());
            throw new IOException($"the agent at {address} cannot be reached: {cause}", e);
        }
        catch (OperationCanceledException e) when (timeout.IsCancellationRequested)
        {
            throw new IOException($"the agent at {address} did not respond within {PageTimeout.TotalSeconds} s", e);
        }

        return answer.Status == "200" ? answer.Body : throw new IOException($"the process at {address} is not a Pico agent");
    }

    private static async Task<(string Status, string Body)> ExchangeWhenStartedAsync(
        EndPoint address, string request, TimeSpan startTime, CancellationToken cancellationToken)
    {
        var time = TimeProvider.System;
        var start = time.GetTimestamp();
        while (true)
        {
            try
            {
                return await ExchangeAsync(address, request, MaxAnswerLength, cancellationToken);
            }
            catch (SocketException e) when (e.SocketErrorCode == SocketError.ConnectionRefused && time.GetElapsedTime(start) < startTime)
            {
                await Task.Delay(StartPause, time, cancellationToken);
            }
        }
    }

    /// <summary>Sends one request, and returns the response, up to <paramref name="maxLength"/> bytes.</summary>
    private static async Task<(string Status, string Body)> ExchangeAsync(EndPoint address, string request, int maxLength, CancellationToken cancellationToken)
    {
        await using var stream = await ConnectAsync(address, cancellationToken);
        var host = address is IPEndPoint ? address.ToString() : "localhost";
        var head = $"{request} HTTP/1.1\r\nHost: {host}\r\nContent-Length: 0\r\nConnection: close\r\n\r\n";
        await stream.WriteAsync(Encoding.ASCII.GetBytes(head), cancellationToken);
        var buffer = new byte[maxLength];
        var length = 0;
        while (length < buffer.Length && await stream.ReadAsync(buffer.AsMemory(length), cancellationToken) is > 0 and var received)
            length += received;
        return AnswerHead.Find(buffer.AsSpan(0, length), out var end) is { IsHttp: true } answer
            ? (answer.Status, Encoding.UTF8.GetString(buffer.AsSpan(end..length)))
            : ("", "");
    }

    private static async Task<Stream> ConnectAsync(EndPoint address, CancellationToken cancellationToken)
    {
        if (OperatingSystem.IsWindows() && address is StatusPipe.Address pipe)
            return await pipe.ConnectAsync(cancellationToken);
        var socket = new Socket(address.AddressFamily, SocketType.Stream, address is IPEndPoint ? ProtocolType.Tcp : ProtocolType.Unspecified);
        try
        {
            await socket.ConnectAsync(address, cancellationToken);
            return new NetworkStream(socket, ownsSocket: true);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }
}
