using System.Security.Authentication;
using Pico.Core;
using Pico.Core.Net;

namespace Pico.Server.Auth.Keys;

/// <summary>Gets the documents of a key source over HTTP, without any credential. One caller fetches at a time.</summary>
internal sealed class KeyFetcher : IDisposable
{
    /// <summary>A document may have at most this many bytes.</summary>
    private const int MaxJwksSize = 1024 * 1024;

    private volatile HttpClient? _client;

    /// <inheritdoc/>
    public void Dispose() => _client?.Dispose();

    /// <summary>Gives the body of a successful response, or throws with the cause in words.</summary>
    public async Task<string> GetAsync(Uri url, CancellationToken cancellationToken)
    {
        // The client is made at the first reading, so that a wrong proxy is reported as any URL that cannot be read.
        var client = _client ??= CreateClient(url);
        try
        {
            using var response = await client.GetAsync(url, cancellationToken);
            return await response.EnsureSuccessStatusCode().Content.ReadTextAsync(cancellationToken);
        }
        catch (HttpRequestException e)
        {
            var reason = ExplainFetchFailure(e);
            // The message names host and port, which may be a user and the start of a password.
            if (Secrets.MayHavePassword(url.OriginalString))
                reason = reason.Replace($"{url.IdnHost}:{url.Port}", "…", StringComparison.OrdinalIgnoreCase);
            throw new HttpRequestException(reason);
        }
    }

    // For some failures, the outer message only refers to its inner exception.
    private static string ExplainFetchFailure(HttpRequestException failure)
    {
        var cause = failure.GetBaseException();
        var text = Cause.Of(cause).TrimEnd('.');
        if (failure.HttpRequestError != HttpRequestError.SecureConnectionError)
            return failure.Message.Contains(text, StringComparison.Ordinal) ? failure.Message : text;
        var advice = cause is AuthenticationException
            ? " If the issuer uses a private CA, set the variable SSL_CERT_FILE to a PEM file with that CA."
            : "";
        return $"the TLS handshake failed: {text}.{advice}";
    }

    private static HttpClient CreateClient(Uri url)
    {
        var client = HttpClients.Create(url, new SocketsHttpHandler());
        client.MaxResponseContentBufferSize = MaxJwksSize;
        return client;
    }
}
