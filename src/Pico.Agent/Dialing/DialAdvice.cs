using Pico.Agent.Net;

namespace Pico.Agent.Dialing;

/// <summary>The settings that the message of a failed dial recommends. Their names depend on how the reader configures the agent.</summary>
/// <param name="ServerTls">The advice for a failed handshake with the server.</param>
/// <param name="ProxyTls">The advice for a failed handshake with an HTTP proxy.</param>
/// <param name="Server">The setting for the server's URL.</param>
/// <param name="Proxy">The setting for the HTTP proxy's URL.</param>
/// <param name="Token">The settings for the token.</param>
internal sealed record DialAdvice(TlsAdvice ServerTls, TlsAdvice ProxyTls, string Server, string Proxy, string Token)
{
    /// <summary>Names the command-line flags.</summary>
    public static DialAdvice Flags { get; } = new(TlsAdvice.Server, TlsAdvice.Proxy, "--server", "--http-proxy", "--token-file or --token");

    /// <summary>Names the flags. In a pod, it adds the alternatives for the controller's agents, whose users cannot set an option that names a file.</summary>
    public static DialAdvice ForAgent() => Environment.GetEnvironmentVariable("KUBERNETES_SERVICE_HOST") is null ? Flags : Flags with
    {
        ServerTls = TlsAdvice.Server with
        {
            Trust = $"{TlsAdvice.Server.Trust}. If Pico's controller created this agent, "
                + "use the Helm value injector.agent.config.server-tls.ca or, for a sidecar, the annotation pico.dev/server-ca instead",
            Client = $"{TlsAdvice.Server.Client}. Agents that Pico's controller creates do not support client certificates",
        },
    };
}
