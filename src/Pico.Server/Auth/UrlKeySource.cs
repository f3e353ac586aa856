using System.Security.Authentication;
using Pico.Options;
using Pico.Options.Net;

namespace Pico.Server.Auth;

/// <summary>A JSON Web Key Set at a URL.</summary>
internal sealed class UrlKeySource : RemoteKeySource, IDisposable
{
    /// <summary>The JWKS document may have at most this many bytes.</summary>
    private const int MaxJwksSize = 1024 * 1024;

    private readonly Lazy<HttpClient> _client;

    /// <summary>The client is made at the first reading, so that a wrong proxy is reported as any URL that cannot be read.</summary>
    public UrlKeySource(string name, Uri url, TimeProvider time)
        : this(name, url, new(() => CreateClient(url)), time)
    {
    }

    private UrlKeySource(string name, Uri url, Lazy<HttpClient> client, TimeProvider time)
        : base(name, stop => FetchAsync(client.Value, url, stop), time) => _client = client;

    /// <inheritdoc/>
    public void Dispose()
    {
        if (_client.IsValueCreated)
            _client.Value.Dispose();
    }

    private static async Task<string> FetchAsync(HttpClient client, Uri url, CancellationToken cancellationToken)
    {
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
