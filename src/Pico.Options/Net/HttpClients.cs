namespace Pico.Options.Net;

/// <summary>Makes HTTP clients that use the proxy of <see cref="ProxyChoice"/> and send Pico's <see cref="UserAgent"/>.</summary>
public static class HttpClients
{
    /// <summary>
    /// Creates a client for <paramref name="target"/> that has no time-out and owns <paramref name="handler"/>.
    /// Throws <see cref="FormatException"/> if the environment's proxy URL is invalid.
    /// </summary>
    public static HttpClient Create(Uri target, SocketsHttpHandler handler)
    {
        ArgumentNullException.ThrowIfNull(handler);
        var choice = new ProxyChoice();
        // Validate now, because the handler would swallow the error and bypass the proxy.
        choice.For(target);
        handler.Proxy = new ChosenWebProxy(choice);
        var client = new HttpClient(handler) { Timeout = Timeout.InfiniteTimeSpan };
        client.DefaultRequestHeaders.TryAddWithoutValidation("User-Agent", UserAgent.Value);
        return client;
    }
}
