namespace Pico.Cli.Status.Checking;

/// <summary>How a step of a request's way is.</summary>
internal enum CheckVerdict
{
    Good,
    Doubtful,
    Broken,
}

/// <summary>What was found at a step of a request's way.</summary>
/// <param name="Step">The step.</param>
/// <param name="Verdict">The step's result. The check stops at the first broken step.</param>
/// <param name="Text">What was found.</param>
/// <param name="Advice">What to do; empty if nothing.</param>
internal sealed record Finding(string Step, CheckVerdict Verdict, string Text, string Advice = "")
{
    public static Finding Good(string step, string text) => new(step, CheckVerdict.Good, text);

    public static Finding Doubtful(string step, string text, string advice) => new(step, CheckVerdict.Doubtful, text, advice);

    public static Finding Broken(string step, string text, string advice) => new(step, CheckVerdict.Broken, text, advice);
}
