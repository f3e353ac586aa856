using Pico.Benchmarks.Processes;
using Pico.Benchmarks.Targets;

namespace Pico.Benchmarks.Database;

/// <summary>PostgreSQL's server and its clients.</summary>
internal static class Postgres
{
    /// <summary>Debian's folder of versions. Its <c>psql</c> in the PATH is a Perl script, which takes longer to start.</summary>
    private const string Versions = "/usr/lib/postgresql";

    /// <summary>Starts a server with an empty database. As a way to the database, it is the direct one.</summary>
    public static async Task<RunningTarget> StartAsync(string name, TargetContext context, CancellationToken cancellationToken)
    {
        var data = await InitializeAsync(context, "postgres", ["-A", "trust"], cancellationToken);
        var port = FreePort.Take(1)[0];
        return new(name, port, []) { Helpers = [Start(context, data, [$"port={port}", "listen_addresses=127.0.0.1"])] };
    }

    /// <summary>Starts a server on the context's service port, at the site of its line. Clients need TLS and <paramref name="password"/>.</summary>
    public static async Task<ManagedProcess> StartAtSiteAsync(TargetContext context, string password, CancellationToken cancellationToken)
    {
        var (name, credentials) = ($"postgres-{context.Line!.Site.Name}", context.Workspace.Credentials);
        var passwordFile = Path.Combine(context.Workspace.Temporary, $"{name}.password");
        await File.WriteAllTextAsync(passwordFile, password, cancellationToken);
        var data = await InitializeAsync(context, name, ["-A", "scram-sha-256", $"--pwfile={passwordFile}"], cancellationToken);
        await File.WriteAllTextAsync(Path.Combine(data, "pg_hba.conf"), "hostssl all all all scram-sha-256\n", cancellationToken);
        // PostgreSQL refuses a key that others can read.
        await PlainUser.RunAsync(Tool.Find("install"), ["-m", "600", credentials.Key, Path.Combine(data, "server.key")], cancellationToken);
        return Start(context, data, [$"port={context.ServicePort}", "listen_addresses=0.0.0.0", "ssl=on", $"ssl_cert_file={credentials.Certificate}"]);
    }

    /// <summary>Waits until a query is answered through <paramref name="way"/>.</summary>
    public static Task WaitUntilReadyAsync(RunningTarget way, TimeProvider time, CancellationToken cancellationToken)
    {
        return way.WaitForAsync("1", "a query", AskAsync, time, cancellationToken);

        async Task<string> AskAsync(CancellationToken stop)
        {
            foreach (var helper in way.Helpers)
                helper.ThrowIfExited();
            return (await Tool.RunAsync(Find("psql"), ["-XAtc", "select 1", Address(way.Port)], stop)).Output.Trim();
        }
    }

    /// <summary>Runs commands of psql in one session, and gives what psql wrote.</summary>
    public static Task<string> RunPsqlAsync(int port, string[] commands, CancellationToken cancellationToken) =>
        RunClientAsync("psql", port, ["-X", "--set=ON_ERROR_STOP=1", .. commands.Select(command => $"--command={command}")], cancellationToken);

    /// <summary>Runs pgbench, and gives what it wrote.</summary>
    public static Task<string> RunPgbenchAsync(int port, string[] arguments, CancellationToken cancellationToken) =>
        RunClientAsync("pgbench", port, arguments, cancellationToken);

    // The loads read the clients' output, so it must be in English.
    private static Task<string> RunClientAsync(string program, int port, string[] arguments, CancellationToken cancellationToken) =>
        Tool.RunOrThrowAsync("env", ["LC_ALL=C", Find(program), .. arguments, Address(port)], cancellationToken);

    private static string Address(int port) => $"host=127.0.0.1 port={port} user=postgres dbname=postgres sslmode=disable gssencmode=disable";

    private static async Task<string> InitializeAsync(TargetContext context, string folder, string[] options, CancellationToken cancellationToken)
    {
        var data = await PlainUser.CreateFolderAsync(context.Workspace, folder, cancellationToken);
        await PlainUser.RunAsync(Find("initdb"), ["-D", data, "-U", "postgres", "--no-sync", "--locale=C", .. options], cancellationToken);
        return data;
    }

    private static ManagedProcess Start(TargetContext context, string data, string[] more)
    {
        // The disk and the server's housekeeping must not decide a rate.
        string[] settings = [.. more, "unix_socket_directories=", "fsync=off", "autovacuum=off"];
        return PlainUser.Start("postgres", context.Line?.Site, Find("postgres"), ["-D", data, .. settings.Select(setting => $"--{setting}")], context.Time);
    }

    /// <summary>The path of one of PostgreSQL's programs.</summary>
    public static string Find(string program)
    {
        var versions = Directory.Exists(Versions) ? Directory.GetDirectories(Versions) : [];
        return versions.OrderDescending(StringComparer.Ordinal).Select(version => Path.Combine(version, "bin", program)).FirstOrDefault(File.Exists)
            ?? Tool.Find(program);
    }
}
