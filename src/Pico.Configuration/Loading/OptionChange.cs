using Pico.Core;

namespace Pico.Configuration.Loading;

/// <summary>An option whose value differs between two configurations.</summary>
/// <param name="Name">The option's name.</param>
/// <param name="Before">The old value, safe for display; empty if it was not set.</param>
/// <param name="After">The new value, in the same form.</param>
/// <param name="Effect">How the new value affects the access that a customer's agent gives the vendor.</param>
public sealed record OptionChange(string Name, string Before, string After, Effect Effect);
