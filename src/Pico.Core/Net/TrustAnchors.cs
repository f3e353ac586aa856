using System.Net.Security;
using System.Security.Cryptography.X509Certificates;

namespace Pico.Core.Net;

/// <summary>
/// Verifies a peer by a CA file. Any certificate of the file is a trust anchor, as it is for curl and kubectl: a root, an issuing authority,
/// or the peer's own certificate. The framework builds and checks the chain, but it would trust only a root.
/// </summary>
public static class TrustAnchors
{
    /// <summary>The extended key usage <c>clientAuth</c>.</summary>
    public const string ClientUsage = "1.3.6.1.5.5.7.3.2";

    // What the framework says of a chain that does not end in a trusted root.
    private const X509ChainStatusFlags NoRoot = X509ChainStatusFlags.PartialChain | X509ChainStatusFlags.UntrustedRoot;
    private const X509ChainStatusFlags WrongUsage = X509ChainStatusFlags.NotValidForUsage;

    // Limits issuer downloads to fit the 5 s that an agent's connection check allows per step. .NET would wait 15 s if a firewall drops the packets.
    private static readonly TimeSpan DownloadTimeout = TimeSpan.FromSeconds(3);

    /// <summary>Makes a client trust only <paramref name="anchors"/>. A refusal's innermost exception is a <see cref="RefusedCertificateException"/>.</summary>
    /// <param name="options">The client's options.</param>
    /// <param name="anchors">The certificates of the CA file.</param>
    /// <param name="onTrusted">Gets the chain of a server that passes.</param>
    /// <param name="findIssuers">Returns untrusted intermediate certificates. Called only if the chain is incomplete.</param>
    public static void TrustOnly(
        SslClientAuthenticationOptions options, X509Certificate2Collection anchors, Action<X509Chain>? onTrusted = null,
        Func<X509Certificate2Collection?>? findIssuers = null)
    {
        ArgumentNullException.ThrowIfNull(options);
        options.CertificateChainPolicy = Policy(anchors);
        // Downloading issuers can complete a chain up to a root. If the CA file has no root, that would only delay each handshake.
        options.CertificateChainPolicy.DisableCertificateDownloads = !anchors.Any(SentChain.IsRoot);
        options.RemoteCertificateValidationCallback = (_, own, chain, errors) =>
        {
            var fault = Verify(chain, errors);
            var hasGap = fault is CertificateFault.NotTrusted or CertificateFault.IncompleteChain;
            if (hasGap && own is X509Certificate2 leaf && TryFillGap(chain!, leaf, findIssuers?.Invoke() ?? []))
                fault = Verify(chain, errors);
            return Decide(fault, chain, errors, "the CA file", onTrusted);
        };
    }

    /// <summary>Makes a client trust the system's root authorities.</summary>
    /// <remarks>Without <paramref name="authorities"/>, the framework finds them.</remarks>
    public static void TrustSystem(SslClientAuthenticationOptions options, X509Certificate2Collection? authorities, Action<X509Chain>? onTrusted = null)
    {
        ArgumentNullException.ThrowIfNull(options);
        options.CertificateChainPolicy = authorities is null ? SystemPolicy() : Policy(authorities);
        options.CertificateChainPolicy.DisableCertificateDownloads = false;
        options.RemoteCertificateValidationCallback = (_, _, chain, errors) =>
            Decide(FindFault(chain, errors, VerifyUpToRoot), chain, errors, "this system's trust store", onTrusted);
    }

    /// <summary>The framework's own policy, with a bound for downloads. Windows keeps its 15 s, since it also downloads roots that it lacks.</summary>
    public static X509ChainPolicy SystemPolicy() =>
        new() { RevocationMode = X509RevocationMode.NoCheck, UrlRetrievalTimeout = OperatingSystem.IsWindows() ? TimeSpan.FromSeconds(15) : DownloadTimeout };

    /// <summary>The policy for a handshake whose callback calls <see cref="Verify"/>. It downloads nothing that a stranger's certificate names.</summary>
    public static X509ChainPolicy Policy(X509Certificate2Collection anchors)
    {
        var policy = new X509ChainPolicy
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            RevocationMode = X509RevocationMode.NoCheck,
            DisableCertificateDownloads = true,
            UrlRetrievalTimeout = DownloadTimeout,
        };
        policy.CustomTrustStore.AddRange(anchors);
        return policy;
    }

    /// <summary>Verifies what a handshake with <see cref="Policy"/> gives to its callback: name, signatures, validity and usage, up to an anchor.</summary>
    public static CertificateFault Verify(X509Chain? chain, SslPolicyErrors errors) => FindFault(chain, errors, VerifyChain);

    /// <summary>Says in words why the peer with <paramref name="chain"/> is refused by <paramref name="authorities"/>.</summary>
    public static string Explain(CertificateFault fault, X509Chain? chain, string authorities = "the CA file") => (fault, chain) switch
    {
        (CertificateFault.NotTrusted, { ChainElements: [.., var last] }) =>
            $"its certificate is not trusted: it was issued by \"{last.Certificate.Issuer}\", which is not in {authorities}",
        (CertificateFault.IncompleteChain, { ChainElements: [var only] }) =>
            $"its certificate chain is incomplete: it did not send the certificate of \"{only.Certificate.Issuer}\", which is not in {authorities}, "
            + $"and cannot be downloaded from {SentChain.AddressOfIssuer(only.Certificate)}",
        (CertificateFault.Expired, { ChainElements: [var own, ..] all }) when !IsOutOfDate(own) && all.FirstOrDefault(IsOutOfDate) is { } authority =>
            $"its CA \"{authority.Certificate.Subject}\" has expired, or is not valid yet: replace that CA, or correct the clock",
        (CertificateFault.Expired, _) => RefusedCertificateException.Expired,
        (CertificateFault.OtherName, _) => "its certificate is for a different name",
        (CertificateFault.Invalid, { ChainPolicy.ApplicationPolicy: [var usage] }) when (Flags(chain.ChainStatus) & ~NoRoot) == WrongUsage =>
            "its certificate is not valid for this use: "
                + $"the certificate or its issuer lacks the {(usage.Value == ClientUsage ? "clientAuth" : "serverAuth")} usage",
        (CertificateFault.Invalid, not null) => $"its certificate is not valid: {Flags(chain.ChainStatus) & ~NoRoot}",
        _ => "it presented no certificate",
    };

    // Rebuilds the chain with locally known intermediates; false if none is the missing issuer.
    // A company may install its issuing CA on all machines instead of sending it.
    private static bool TryFillGap(X509Chain chain, X509Certificate2 leaf, X509Certificate2Collection known)
    {
        var issuers = known.Where(certificate => !SentChain.IsRoot(certificate)).ToArray();
        if (chain.ChainElements is not [.., var last] || !issuers.Any(issuer => issuer.Subject == last.Certificate.Issuer))
            return false;
        chain.ChainPolicy.ExtraStore.AddRange(issuers);
        _ = chain.Build(leaf);
        return true;
    }

    // Throws a detailed exception, because the framework's would only say that the callback refused.
    private static bool Decide(CertificateFault fault, X509Chain? chain, SslPolicyErrors errors, string authorities, Action<X509Chain>? onTrusted)
    {
        if (fault == CertificateFault.None)
        {
            onTrusted?.Invoke(chain!);
            return true;
        }

        var blamed = fault == CertificateFault.Expired ? chain?.ChainElements.FirstOrDefault(IsOutOfDate) : null;
        throw new RefusedCertificateException(fault, Explain(fault, chain, authorities))
        {
            HasOtherName = errors.HasFlag(SslPolicyErrors.RemoteCertificateNameMismatch),
            Certificate = (blamed ?? chain?.ChainElements.FirstOrDefault())?.Certificate,
        };
    }

    private static bool IsOutOfDate(X509ChainElement element) => Flags(element.ChainElementStatus).HasFlag(X509ChainStatusFlags.NotTimeValid);

    private static CertificateFault FindFault(X509Chain? chain, SslPolicyErrors errors, Func<X509Chain, CertificateFault> verifyChain)
    {
        if (errors == SslPolicyErrors.None)
            return CertificateFault.None;
        if (chain is null || errors.HasFlag(SslPolicyErrors.RemoteCertificateNotAvailable))
            return CertificateFault.Missing;
        if (errors.HasFlag(SslPolicyErrors.RemoteCertificateChainErrors) && verifyChain(chain) is not CertificateFault.None and var fault)
            return fault == CertificateFault.NotTrusted && LacksIssuer(chain) ? CertificateFault.IncompleteChain : fault;
        return errors.HasFlag(SslPolicyErrors.RemoteCertificateNameMismatch) ? CertificateFault.OtherName : CertificateFault.None;
    }

    // True if the chain has only a leaf that names its issuer's download URL.
    // A leaf without that URL usually comes straight from a private root or a firewall, so no intermediate is missing.
    private static bool LacksIssuer(X509Chain chain) =>
        chain is { ChainPolicy.DisableCertificateDownloads: false, ChainElements: [{ Certificate: var only }] }
        && !SentChain.IsRoot(only)
        && SentChain.AddressOfIssuer(only) is not null;

    // Classifies a chain that the framework has already refused, so it never returns None.
    private static CertificateFault VerifyUpToRoot(X509Chain chain) => Flags(chain.ChainStatus) switch
    {
        var faults when (faults & NoRoot) != 0 => CertificateFault.NotTrusted,
        var faults when faults.HasFlag(X509ChainStatusFlags.NotTimeValid) => CertificateFault.Expired,
        _ => CertificateFault.Invalid,
    };

    private static CertificateFault VerifyChain(X509Chain chain)
    {
        X509Certificate2? anchor = null;
        var faults = X509ChainStatusFlags.NoError;
        foreach (var element in chain.ChainElements)
        {
            // Authorities above the anchor may have expired. Their other faults count, since such a fault may have ended the checks early.
            faults |= Flags(element.ChainElementStatus) & ~(anchor is null ? NoRoot : NoRoot | X509ChainStatusFlags.NotTimeValid);
            if (anchor is null && SentChain.IsAmong(element.Certificate, chain.ChainPolicy.CustomTrustStore))
                anchor = element.Certificate;
        }

        if (anchor is null)
            return CertificateFault.NotTrusted;
        // OpenSSL does not check the dates of a chain's last certificate unless that is a root, so check the anchor's dates here.
        var now = TimeProvider.System.GetUtcNow();
        if (faults.HasFlag(X509ChainStatusFlags.NotTimeValid) || now < anchor.NotBefore.ToUniversalTime() || now > anchor.NotAfter.ToUniversalTime())
            return CertificateFault.Expired;
        return faults == X509ChainStatusFlags.NoError ? CertificateFault.None : CertificateFault.Invalid;
    }

    private static X509ChainStatusFlags Flags(X509ChainStatus[] statuses) => statuses.Aggregate(X509ChainStatusFlags.NoError, (all, one) => all | one.Status);
}
