namespace Pico.Server.Upstreams;

/// <summary>Counts a request out of <paramref name="upstream"/> when its scope ends, also by an exception.</summary>
/// <param name="upstream">One whose <see cref="Upstream.BeginRequest"/> has succeeded.</param>
internal readonly struct BegunRequest(Upstream upstream) : IDisposable
{
    /// <inheritdoc/>
    public void Dispose() => upstream.EndRequest();
}
