using Pico.Core.Files;

namespace Pico.Core.Net;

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

    /// <summary>Reads a body as Unicode text. It ignores the declared charset, because .NET throws on names that it does not know, such as utf8.</summary>
    public static async Task<string> ReadTextAsync(this HttpContent content, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(content);
        return InputFile.Decode(await content.ReadAsByteArrayAsync(cancellationToken));
    }
}
