namespace Pico.TestSupport.Programs;

/// <summary>
/// The user of PostgreSQL and OpenSSH: the current one, or <c>postgres</c> in place of root.
/// PostgreSQL refuses to run as root, and root's sshd would depend on the machine's rules for root's logins.
/// </summary>
public static class PlainUser
{
    /// <summary>The user's name.</summary>
    public static string Name => Environment.IsPrivilegedProcess ? "postgres" : Environment.UserName;

    /// <summary>Put this before a command to run it as this user. setpriv becomes the program, so signals reach that directly.</summary>
    public static string[] Launcher => Environment.IsPrivilegedProcess ? [Tool.SetPriv.Require(), "--reuid", Name, "--regid", Name, "--init-groups"] : [];

    /// <summary>Makes this user the owner of a folder and its files.</summary>
    public static async Task GiveAsync(string folder) => (await Command.RunAsync(new("chown", "coreutils"), "-R", Name, folder)).Succeeded();

    /// <summary>Runs a program to its end as this user. Throws if it fails.</summary>
    public static async Task RunAsync(Tool tool, string[] arguments) =>
        (await Command.RunAsync(Tool.Env, [.. Launcher, tool.Require(), .. arguments])).Succeeded();
}
