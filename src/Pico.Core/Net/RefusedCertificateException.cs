using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;

namespace Pico.Core.Net;

/// <summary>Why <see cref="TrustAnchors"/> refuses a peer's certificate.</summary>
public enum CertificateFault
{
    /// <summary>The certificate is good.</summary>
    None,

    /// <summary>The peer has shown no certificate.</summary>
    Missing,

    /// <summary>Its chain has no certificate of the CA file, or of the system's authorities.</summary>
    NotTrusted,

    /// <summary>The peer sent only its own certificate, and the issuer's could not be downloaded.</summary>
    IncompleteChain,

    /// <summary>It or one of its authorities has expired, or is not valid yet.</summary>
    Expired,

    /// <summary>It is for another name.</summary>
    OtherName,

    /// <summary>A signature is wrong, or a certificate is used for what it does not allow.</summary>
    Invalid,
}

/// <summary>A client has refused a server's certificate. The message says why, and begins with "it" or "its".</summary>
public sealed class RefusedCertificateException(CertificateFault fault, string message) : AuthenticationException(message)
{
    /// <summary>The message for <see cref="CertificateFault.Expired"/>.</summary>
    public const string Expired = "its certificate has expired, or is not valid yet: renew it, or correct the clock";

    /// <summary>The error code for a client whose certificate is refused or missing.</summary>
    public const string ClientCode = "client_certificate_refused";

    /// <summary>Why the certificate was refused.</summary>
    public CertificateFault Fault => fault;

    /// <summary>True if the certificate is for another name, whatever else is wrong with it.</summary>
    public bool HasOtherName { get; init; }

    /// <summary>The peer's certificate; for <see cref="CertificateFault.Expired"/>, the one of its chain that is out of date.</summary>
    public X509Certificate2? Certificate { get; init; }
}
