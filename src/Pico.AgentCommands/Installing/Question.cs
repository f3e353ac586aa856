using Pico.Configuration.Commands;

namespace Pico.AgentCommands.Installing;

/// <summary>Asks the administrator before a vendor's file gets more access.</summary>
internal static class Question
{
    /// <summary>Returns true if the answer is yes. Without a terminal, prints <paramref name="warning"/> and returns null.</summary>
    public static async Task<bool?> AskAsync(VerbContext context, string question, string warning)
    {
        // A caller that supplies its own writers counts as having no terminal.
        if (Console.IsInputRedirected || Console.IsErrorRedirected || context.Error != Console.Error)
        {
            context.Warn(warning);
            return null;
        }

        await context.Error.WriteAsync($"{question} [y/N] ");
        var answer = await Task.Run(Console.ReadLine).WaitAsync(context.Stopping);
        return answer?.Trim().ToUpperInvariant() is "Y" or "YES";
    }
}
