using System.Collections.Concurrent;
using System.Net;

namespace Pico.Core.Net;

/// <summary>
/// Adapts <see cref="ProxyChoice"/> for <c>SocketsHttpHandler.Proxy</c>. The handler swallows this class's exceptions, and connects directly.
/// To report an invalid setting, call <see cref="ProxyChoice.For"/> first.
/// </summary>
public sealed class ChosenWebProxy(ProxyChoice choice) : IWebProxy, ICredentials
{
    // Remembers the chosen proxies, because the handler asks for credentials by proxy address. At most two: for targets with TLS, and without.
    private readonly ConcurrentDictionary<Uri, HttpProxy> _chosen = new();

    /// <summary>Uses the proxy at <paramref name="url"/> for every target, or the environment's proxy if the URL is empty.</summary>
    public ChosenWebProxy(string url = "")
        : this(new ProxyChoice(url))
    {
    }

    /// <summary>The user and password in the proxy's URL; they cannot be set.</summary>
    public ICredentials? Credentials
    {
        get => this;
        set => throw new NotSupportedException("Credentials are taken from the proxy URL.");
    }

    /// <inheritdoc/>
    public bool IsBypassed(Uri host) => choice.For(host) is null;

    /// <inheritdoc/>
    public Uri? GetProxy(Uri destination)
    {
        if (choice.For(destination) is not { } proxy)
            return null;
        _chosen[proxy.Address] = proxy;
        return proxy.Address;
    }

    /// <inheritdoc/>
    public NetworkCredential? GetCredential(Uri uri, string authType) =>
        _chosen.GetValueOrDefault(uri)?.Login is var (user, password) ? new(user, password) : null;
}
