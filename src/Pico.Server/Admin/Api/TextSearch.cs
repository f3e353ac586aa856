namespace Pico.Server.Admin.Api;

/// <summary>The parameter <see cref="AdminParameter.Search"/>, which finds a row by the names, addresses and versions that it shows.</summary>
internal static class TextSearch
{
    /// <summary>True if one of <paramref name="texts"/> contains <paramref name="search"/>, in either case.</summary>
    public static bool Finds(string search, params IEnumerable<string?> texts) =>
        texts.Any(text => text?.Contains(search, StringComparison.OrdinalIgnoreCase) == true);
}
