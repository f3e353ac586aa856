using System.Buffers;
using System.Net.Sockets;
using System.Text;
using System.Text.Json;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http;
using Pico.Core.Net;
using Pico.Server.Errors;

namespace Pico.Server.Tls;

/// <summary>
/// Marks a connection whose client's certificate is refused. The framework would send an alert that names no cause.
/// So the handshake completes, and the client gets one HTTP response with the reason. Its request is never parsed.
/// </summary>
/// <param name="Reason">Names the certificate, and what is wrong with it.</param>
internal sealed record CertificateRefusal(string Reason)
{
    // nginx also returns 400. Agents would treat a 403 as withdrawn access, and would neither resume nor try another node.
    private const int Status = StatusCodes.Status400BadRequest;

    /// <summary>How long the client has to read the response. Closing with its request unread would reset the connection (RFC 9112 9.6).</summary>
    private static readonly TimeSpan Linger = TimeSpan.FromSeconds(1);

    /// <summary>Writes the answer, after which the connection is to be closed.</summary>
    public async Task AnswerAsync(ConnectionContext connection, TimeProvider time)
    {
        const string Code = RefusedCertificateException.ClientCode;
        var body = JsonSerializer.SerializeToUtf8Bytes(new ProblemBody(Code, Status, Reason, Code), ProblemJsonContext.Default.ProblemBody);
        var output = connection.Transport.Output;
        Encoding.ASCII.GetBytes(
            $"HTTP/1.1 {Status} Bad Request\r\n{ProxyErrors.HeaderName}: {Code}\r\nContent-Type: application/problem+json\r\n"
                + $"Content-Length: {body.Length}\r\nCache-Control: no-store\r\nConnection: close\r\n\r\n",
            output);
        output.Write(body);
        using var linger = new CancellationTokenSource(Linger, time);
        try
        {
            await output.FlushAsync(linger.Token);
            await connection.Transport.Input.CopyToAsync(Stream.Null, linger.Token);
        }
        catch (Exception exception) when (exception is IOException or OperationCanceledException or SocketException)
        {
            // The client has left, or had time to read the response.
        }
    }
}
