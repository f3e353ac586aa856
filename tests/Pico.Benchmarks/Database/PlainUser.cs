using Pico.Benchmarks.Lines;
using Pico.Benchmarks.Processes;

namespace Pico.Benchmarks.Database;

/// <summary>
/// The user of PostgreSQL and OpenSSH: whoever runs the benchmark, or <c>postgres</c> in place of root.
/// PostgreSQL refuses to run as root, and root's sshd would depend on the machine's rules for root's logins.
/// </summary>
internal static class PlainUser
{
    /// <summary>The user's name.</summary>
    public static string Name => Environment.IsPrivilegedProcess ? "postgres" : Environment.UserName;

    /// <summary>Makes a folder that this user owns, among the run's temporary files.</summary>
    public static async Task<string> CreateFolderAsync(Workspace workspace, string name, CancellationToken cancellationToken)
    {
        var folder = Directory.CreateDirectory(Path.Combine(workspace.Temporary, name)).FullName;
        if (Environment.IsPrivilegedProcess)
            await Tool.RunOrThrowAsync("chown", [Name, folder], cancellationToken);
        return folder;
    }

    /// <summary>Runs a program to its end as this user.</summary>
    public static Task RunAsync(string path, string[] arguments, CancellationToken cancellationToken)
    {
        var command = Command(path, arguments);
        return Tool.RunOrThrowAsync(command[0], command[1..], cancellationToken);
    }

    /// <summary>Starts a program as this user.</summary>
    public static ManagedProcess Start(string name, NetworkSpace? space, string path, string[] arguments, TimeProvider time) =>
        ManagedProcess.Start(name, space, Command(path, arguments), time);

    // setpriv becomes the program, so signals reach that directly.
    private static string[] Command(string path, string[] arguments) => Environment.IsPrivilegedProcess
        ? [Tool.Find("setpriv"), "--reuid", Name, "--regid", Name, "--init-groups", path, .. arguments]
        : [path, .. arguments];
}
