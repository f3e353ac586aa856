namespace Pico.Model;

/// <summary>A client, agent or server that a server has lately refused because no option admits it.</summary>
/// <param name="Option">The option that the refusal is about, such as <c>upstream.allow-unauthenticated-from</c>.</param>
/// <param name="Message">Who was refused, and the remedy, in whole sentences.</param>
/// <param name="At">When it was refused.</param>
public sealed record RefusedAccess(string Option, string Message, DateTimeOffset At);
