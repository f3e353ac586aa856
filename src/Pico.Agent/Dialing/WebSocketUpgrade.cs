using System.Globalization;
using System.Text;
using Pico.Agent.Endpoints;
using Pico.Agent.Net;
using Pico.Core;
using Pico.Core.Net;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;

namespace Pico.Agent.Dialing;

/// <summary>
/// The client's side of the upgrade from HTTP/1.1 to WebSocket (RFC 6455 section 4.1). Written by hand because the framework's client brings
/// the whole HTTP stack along: 3 MB more resident memory in an idle agent, measured.
/// </summary>
internal static class WebSocketUpgrade
{
    public const string SubProtocol = "pico.v1";

    // RFC 6455 section 1.3.
    private const string AcceptSuffix = "258EAFA5-E914-47DA-95CA-C5AB0DC85B11";

    /// <summary>Throws <see cref="TunnelException"/> when the server answers with anything but the upgrade that was asked for.</summary>
    /// <remarks>It tells the node when the <paramref name="certificate"/> that it has shown is valid.
    /// With the <paramref name="tls"/> of the connection, it names a client certificate that the far end has refused without an answer.
    /// If the server <paramref name="hasWorked"/> before, a missing answer is no sign of a wrong scheme.</remarks>
    public static async Task UpgradeAsync(
        Stream stream, Uri server, string path, string token, CancellationToken cancellationToken, CertificateValidity? certificate = null,
        TlsSettings? tls = null, DialAdvice? advice = null, bool hasWorked = false)
    {
        advice ??= DialAdvice.Flags;
        var key = NewKey();
        var request = new StringBuilder()
            .Append(CultureInfo.InvariantCulture, $"GET {server.AbsolutePath.TrimEnd('/')}{path} HTTP/1.1\r\nHost: {HostName.Authority(server)}\r\n")
            .Append(CultureInfo.InvariantCulture, $"User-Agent: {UserAgent.Value}\r\n")
            .Append("Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\n")
            .Append(CultureInfo.InvariantCulture, $"Sec-WebSocket-Key: {key}\r\nSec-WebSocket-Protocol: {SubProtocol}\r\n")
            .Append(token.Length > 0 ? $"Authorization: Bearer {token}\r\n" : "")
            .Append(FormatTime("Pico-Certificate-Start", certificate?.Start))
            .Append(FormatTime("Pico-Certificate-End", certificate?.End))
            .Append("\r\n");
        AnswerHead answer;
        try
        {
            await stream.WriteAsync(Encoding.ASCII.GetBytes(request.ToString()), cancellationToken);
            await stream.FlushAsync(cancellationToken);
            answer = await AnswerHead.ReadAsync(stream, server.Authority, cancellationToken);
        }
        catch (IOException e) when (server.Scheme == "wss" && tls is not null && e is not TunnelException { Error: TunnelError.ProtocolError })
        {
            await PoolThread.Enter(); // the certificate's files are read
            if (FindCertificateRefusal(e, tls, advice.ServerTls) is { } refusal)
            {
                throw DialRefusalException.Create(
                    TunnelError.TransportLost, DialCause.ClientCertificate, $"TLS with {server.Authority} failed: {refusal}",
                    detail: $"{server.Authority} requires a valid client certificate");
            }

            throw;
        }
        catch (IOException e) when (server.Scheme == "ws" && !hasWorked && e is not TunnelException { Error: TunnelError.ProtocolError })
        {
            // Unlike web servers, most load balancers answer plain HTTP at a TLS port with a close, a reset or a TLS alert.
            var failure = e is TunnelException ? e.Message : $"{server.Authority} closed the connection without responding ({Cause.Of(e.GetBaseException())})";
            throw DialRefusalException.Create(TunnelError.TransportLost, DialCause.NoAnswer, $"{failure}. If this port uses TLS, use wss://");
        }

        if (answer.Status != "101")
            throw await UpgradeRefusal.ExplainAsync(answer, stream, server, path, hasToken: token.Length > 0, advice, cancellationToken);
        if (answer.Header("sec-websocket-accept") != Accept(key))
            throw new TunnelException(TunnelError.ProtocolError, $"{server.Authority} responded to the upgrade with an invalid Sec-WebSocket-Accept");
        if (answer.Header("sec-websocket-protocol") is not (null or SubProtocol))
            throw new TunnelException(TunnelError.ProtocolError, $"{server.Authority} selected a subprotocol other than {SubProtocol}");
    }

    private static string FormatTime(string header, DateTimeOffset? time) =>
        time is { } known ? string.Create(CultureInfo.InvariantCulture, $"{header}: {known.ToUnixTimeSeconds()}\r\n") : "";

    // A server may close without an alert. Then only a flaw of the certificate points to it.
    private static string? FindCertificateRefusal(IOException failure, TlsSettings tls, TlsAdvice advice) =>
        advice.FindClientRefusal(failure, tls)
        ?? (ClientCertificate.FindFlaw(tls, TimeProvider.System.GetUtcNow()) is { } flaw ? $"it closed the connection without responding, and {flaw}" : null);

    /// <summary>Sixteen bytes that no cache on the way has seen (RFC 6455 section 10.3): nothing secret, so a random GUID does.</summary>
    private static string NewKey() => Convert.ToBase64String(Guid.NewGuid().ToByteArray());

    private static string Accept(string key) => Convert.ToBase64String(Sha1.Hash(Encoding.ASCII.GetBytes(key + AcceptSuffix)));
}
