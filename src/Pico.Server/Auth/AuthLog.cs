using Microsoft.Extensions.Logging;

namespace Pico.Server.Auth;

/// <summary>What the verification of tokens logs. Event IDs 2700 to 2799. Tokens and keys are never logged.</summary>
internal static partial class AuthLog
{
    public static void KeysLoaded(ILogger logger, string source, int count) => KeysInUse(logger, source, count, count == 1 ? "key is" : "keys are");

    [LoggerMessage(2700, LogLevel.Information, "{Source}: {Count} {Noun} in use")]
    private static partial void KeysInUse(ILogger logger, string source, int count, string noun);

    [LoggerMessage(2701, LogLevel.Error, "{Source} cannot be read; keeping the previous keys: {Reason}")]
    public static partial void KeysNotLoaded(ILogger logger, string source, string reason);

    [LoggerMessage(2702, LogLevel.Warning, "{Source}: {Skipped}")]
    public static partial void KeySkipped(ILogger logger, string source, string skipped);

    [LoggerMessage(2703, LogLevel.Warning,
        "The upstream port does not require a token: anyone in your private networks or in upstream.allow-unauthenticated-from "
        + "can register any endpoint. Set a key or an issuer in --upstream.auth.*; see docs/tokens.md.")]
    public static partial void NoAgentKeys(ILogger logger);

    [LoggerMessage(2705, LogLevel.Warning, "A token for the audience '{Audience}' is accepted although --{Option} is '{Expected}'. They differ by a trailing slash; use the same value in the issuer and the option")]
    public static partial void AudienceDiffers(ILogger logger, string audience, string expected, string option);

    [LoggerMessage(2713, LogLevel.Warning,
        "--{Issuer}: '{Name}' is not a valid namespace name. Specify each name in full and in lowercase, or use * for all other namespaces")]
    public static partial void NoNamespace(ILogger logger, string issuer, string name);

    [LoggerMessage(2714, LogLevel.Warning,
        "{Port}: the revocation list has no effect, because this port does not require tokens. Configure a key for the port")]
    public static partial void RevokedWithoutKeys(ILogger logger, string port);

    [LoggerMessage(2715, LogLevel.Warning,
        "PicoCustomer {Customer} lists clients, but this server does not accept ServiceAccounts as clients. "
        + "Set proxy.client-audience, or auth.serviceAccounts.enabled in the chart")]
    public static partial void ClientsWithoutAudience(ILogger logger, string customer);

    [LoggerMessage(2789, LogLevel.Warning,
        "PicoWorkloadCluster {WorkloadCluster} lists clients, but this server does not accept ServiceAccounts as clients. "
        + "Set proxy.client-audience, or auth.serviceAccounts.enabled in the chart")]
    public static partial void ItemWithoutAudience(ILogger logger, string workloadCluster);

    [LoggerMessage(2767, LogLevel.Error, "Internal error while closing the connections of a token that is no longer valid.")]
    public static partial void NotEnded(ILogger logger, Exception exception);

    [LoggerMessage(2704, LogLevel.Error,
        "{Source} has no key that can be used for signatures, so tokens that depend on it are refused. "
        + "Use an RSA key of at least 2048 bits, an EC key on P-256, P-384 or P-521, or a shared secret of at least 32 bytes")]
    public static partial void NoKeys(ILogger logger, string source);
}
