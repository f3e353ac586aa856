using Pico.Agent.Dialing;
using Pico.Core;
using Pico.Core.Net;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;

namespace Pico.Agent.Net;

/// <summary>Finds the <see cref="ConnectFailure"/> for an exception, by its type and cause.</summary>
internal static class ConnectFailures
{
    /// <summary>Classifies a failed dial or a lost tunnel.</summary>
    public static ConnectFailure OfDial(Exception failure)
    {
        // SharedDialer wraps the refusals that it treats as transient.
        if (failure.InnerException is TunnelException wrapped)
            return OfDial(wrapped);
        if (failure.GetBaseException() is not TlsException tls)
            return new(CodeOf(failure), (failure.InnerException as DialRefusalException)?.Message ?? Cause.Of(failure));

        var (code, detail) = OfTls(tls.Fault, tls.Refusal, tls.Message);
        // The outer message adds the peer's address.
        return new(tls.IsOfProxy ? ConnectFailure.Proxy : code, failure.Message.Replace(tls.Message, detail, StringComparison.Ordinal));
    }

    /// <summary>Classifies a failed TLS handshake, from the parts of its <see cref="TlsException"/>.</summary>
    public static ConnectFailure OfTls(TlsFault fault, RefusedCertificateException? refusal, string message) => fault switch
    {
        _ when refusal is { Fault: CertificateFault.NotTrusted or CertificateFault.IncompleteChain } =>
            new(ConnectFailure.UntrustedCertificate, refusal.Message + (refusal.HasOtherName ? ". The name does not match either" : "")),
        _ when refusal is { Fault: CertificateFault.OtherName } => new(ConnectFailure.CertificateName, refusal.Message),
        TlsFault.File => new(ConnectFailure.TlsFile, message),
        TlsFault.ClientCertificate => new(ConnectFailure.ClientCertificate, "it requires a valid client certificate"),
        TlsFault.Rejected => new(ConnectFailure.HandshakeRejected, "it rejected the handshake"),
        TlsFault.NoTls => new(ConnectFailure.NoTls, "it does not speak TLS on that port"),
        TlsFault.NoHttp2 => new(ConnectFailure.NoHttp2, "it does not offer HTTP/2 over TLS"),
        _ => new(ConnectFailure.Other, message),
    };

    private static string CodeOf(Exception failure) => (DialRefusalException.Of(failure), failure) switch
    {
        (DialCause.Proxy or DialCause.ProxyDenied or DialCause.ProxyLogin or DialCause.ProxyLoginScheme, _) => ConnectFailure.Proxy,
        (DialCause.ClientCertificate, _) => ConnectFailure.ClientCertificate,
        (DialCause.Suspended, _) => ConnectFailure.Other,
        (DialCause.TokenNotYetValid or DialCause.TokenExpired, _) => ConnectFailure.TokenTime,
        (_, TunnelException { IsRejection: true }) => ConnectFailure.TokenRejected,
        (_, TunnelException { Error: TunnelError.ProtocolError }) => ConnectFailure.WrongUrl,
        (_, TunnelException { Error: TunnelError.TransportLost }) => ConnectFailure.Unreachable,
        _ => ConnectFailure.Other,
    };
}
