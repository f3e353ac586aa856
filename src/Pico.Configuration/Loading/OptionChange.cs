using Pico.Options.Definitions;

namespace Pico.Configuration.Loading;

/// <summary>An option whose value differs between two configurations.</summary>
/// <param name="Name">The option's name.</param>
/// <param name="Before">Its earlier value, as it may be shown; empty if it was not set.</param>
/// <param name="After">The same for its later value.</param>
/// <param name="Effect">What that does to a vendor's access.</param>
public sealed record OptionChange(string Name, string Before, string After, Effect Effect);
