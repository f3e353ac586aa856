using System.Buffers;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Splicing;

namespace Pico.Tunnel.Proxying;

/// <summary>
/// The proxy handshake with one SOCKS5 or HTTP CONNECT client, at a node or an agent. Bytes that follow the request stay in the client's input.
/// Its methods throw what the connection throws when it breaks, and <see cref="OperationCanceledException"/>.
/// </summary>
/// <param name="client">The client's connection.</param>
public sealed class ProxyClient(ISpliceEnd client)
{
    private const string NotAdmitted = "the client's login is missing or was refused";

    private int _maxLength;

    private delegate ProxyRequest? Parser(ReadOnlySpan<byte> bytes);

    /// <summary>True once the client has sent a byte.</summary>
    public bool HasSpoken { get; private set; }

    /// <summary>True if the client's first byte is that of SOCKS.</summary>
    public bool SpeaksSocks { get; private set; }

    /// <summary>Reads the request, or returns null if the client closes first. The caller sends the answer, even for a refusal.</summary>
    /// <param name="admit">Judges the client's login. If it is null, a client needs none, and any that it sends is accepted.</param>
    /// <param name="cancellationToken">Cancels the handshake.</param>
    public async Task<ProxyRequest?> ReadRequestAsync(Func<ProxyLogin, ValueTask<bool>>? admit, CancellationToken cancellationToken)
    {
        _maxLength = admit is null ? HttpConnect.MaxLength : HttpConnect.MaxLengthWithLogin;
        var message = await ReadAsync(bytes => ParseFirst(bytes, needsLogin: admit is not null), cancellationToken);
        if (message is not { Refusal: null })
            return message;
        if (!SpeaksSocks)
            return await IsAdmittedAsync(admit, message.Login) ? message : new(0) { Refusal = new(HttpConnect.LoginRefused, NotAdmitted) };

        await SendAsync(Socks5.Welcome(message.IsLoginNext), cancellationToken);
        if (message.IsLoginNext)
        {
            message = await ReadAsync(Socks5.ParseLogin, cancellationToken);
            if (message is not { Refusal: null })
                return message;
            if (!await IsAdmittedAsync(admit, message.Login))
                return new(0) { Refusal = new(Socks5.LoginRefused, NotAdmitted) };
            await SendAsync(Socks5.LoginAccepted, cancellationToken);
        }

        return await ReadAsync(Socks5.ParseRequest, cancellationToken);
    }

    /// <summary>The answer to the request, in the client's protocol. Only HTTP can carry <paramref name="text"/> and <paramref name="code"/>.</summary>
    public byte[] Answer(ProxyReply reply, string? text = null, string? code = null) =>
        SpeaksSocks ? Socks5.Answer(reply) : HttpConnect.Answer(reply, text, code);

    /// <summary>Sends <paramref name="answer"/>. If that fails or is cancelled, the connection is aborted.</summary>
    public async Task SendAsync(byte[] answer, CancellationToken cancellationToken)
    {
        try
        {
            await client.WriteAsync(new(answer)).AsTask().WaitAsync(cancellationToken);
        }
        catch
        {
            client.Abort(StreamError.ServiceReset);
            throw;
        }
    }

    private static async ValueTask<bool> IsAdmittedAsync(Func<ProxyLogin, ValueTask<bool>>? admit, ProxyLogin? login) =>
        admit is null || (login is not null && await admit(login));

    private ProxyRequest? ParseFirst(ReadOnlySpan<byte> bytes, bool needsLogin)
    {
        if (bytes.IsEmpty)
            return null;
        HasSpoken = true;
        SpeaksSocks = Socks5.Begins(bytes[0]);
        return SpeaksSocks ? Socks5.ParseGreeting(bytes, needsLogin) : HttpConnect.Parse(bytes, _maxLength);
    }

    // Partial messages are consumed and copied, because a session's sender may wait for their acknowledgement before sending more.
    private async Task<ProxyRequest?> ReadAsync(Parser parse, CancellationToken cancellationToken)
    {
        var begun = new ArrayBufferWriter<byte>();
        while (true)
        {
            var result = await client.ReadAsync(cancellationToken);
            var before = begun.WrittenCount;
            foreach (var segment in result.Buffer.Slice(0, Math.Min(result.Buffer.Length, _maxLength - before)))
                begun.Write(segment.Span);
            var message = parse(begun.WrittenSpan);
            client.Advance(message is { Refusal: null } ? result.Buffer.Slice(0, message.Length - before) : result.Buffer);
            if (message is not null || result.IsCompleted)
                return message;
        }
    }
}
