namespace Pico.Configuration.Commands;

/// <summary>A heading in an executable's help, and the verbs below it.</summary>
/// <param name="Title">The heading, without its colon.</param>
/// <param name="Verbs">The verbs' names, in the order in which they are listed.</param>
public sealed record HelpSection(string Title, IReadOnlyList<string> Verbs);
