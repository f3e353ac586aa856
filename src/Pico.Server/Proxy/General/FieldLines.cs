using System.Runtime.InteropServices;
using Microsoft.AspNetCore.Http;

namespace Pico.Server.Proxy.General;

/// <summary>
/// Adds the fields of a service's response to <paramref name="headers"/>. A head can repeat one name thousands of times, and each append would copy all
/// earlier values. So repeated ones are gathered until <see cref="Complete"/>.
/// </summary>
internal struct FieldLines(IHeaderDictionary headers)
{
    private Dictionary<string, List<string?>>? _repeated;

    /// <summary>Adds one line, behind those of the same name. One without a value counts too: ASP.NET's own Append drops it.</summary>
    public void Add(string name, string value)
    {
        var earlier = headers[name];
        if (earlier.Count == 0)
        {
            headers[name] = value;
            return;
        }

        _repeated ??= new(StringComparer.OrdinalIgnoreCase);
        (CollectionsMarshal.GetValueRefOrAddDefault(_repeated, name, out _) ??= [.. earlier]).Add(value);
    }

    /// <summary>Call it after the last line.</summary>
    public readonly void Complete()
    {
        if (_repeated is null)
            return;
        foreach (var (name, values) in _repeated)
            headers[name] = values.ToArray();
    }
}
