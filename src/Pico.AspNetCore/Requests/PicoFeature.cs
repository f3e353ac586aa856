using Microsoft.AspNetCore.Http;

namespace Pico.AspNetCore.Requests;

/// <summary>The feature that all requests of one endpoint share. It is set on the connection, so it costs nothing per request.</summary>
internal sealed class PicoFeature(string endpointId, IEnumerable<string> pathPrefixes) : IPicoFeature
{
    private readonly PathString[] _prefixes = [.. pathPrefixes.Select(prefix => new PathString(prefix.TrimEnd('/')))];

    /// <inheritdoc/>
    public string EndpointId => endpointId;

    /// <summary>True if the endpoint's clients may ask for <paramref name="path"/>. Kestrel has decoded it, and has resolved its dot segments.</summary>
    public bool Reaches(PathString path)
    {
        foreach (var prefix in _prefixes)
        {
            if (path.StartsWithSegments(prefix))
                return !MayLeavePrefix(path.Value);
        }

        return _prefixes.Length == 0;
    }

    // Kestrel does not normalize these sequences, but a Windows file provider or a downstream service would resolve them to the parent folder.
    private static bool MayLeavePrefix(ReadOnlySpan<char> path) =>
        path.Contains("..\\", StringComparison.Ordinal) || path.Contains("\\..", StringComparison.Ordinal)
        || path.Contains("..%2F", StringComparison.OrdinalIgnoreCase) || path.Contains("%2F..", StringComparison.OrdinalIgnoreCase);
}
