namespace Pico.Server.Auth.Keys;

/// <summary>A JSON Web Key Set at a URL.</summary>
internal sealed class UrlKeySource(string name, Uri url, TimeProvider time) : RemoteKeySource(name, time), IDisposable
{
    private readonly KeyFetcher _fetcher = new();

    /// <inheritdoc/>
    public void Dispose() => _fetcher.Dispose();

    protected override Task<string> FetchAsync(CancellationToken cancellationToken) => _fetcher.GetAsync(url, cancellationToken);
}
