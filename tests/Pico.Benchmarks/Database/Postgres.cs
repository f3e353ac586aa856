using Pico.Benchmarks.Targets;

namespace Pico.Benchmarks.Database;

/// <summary>PostgreSQL's server and its clients.</summary>
internal static class Postgres
{
    // The disk and the server's housekeeping must not decide a rate, and no text is validated.
    private static PostgresOptions Options => new() { Encoding = "SQL_ASCII", Settings = ["autovacuum=off"] };

    /// <summary>Starts a server with an empty database.</summary>
    public static Task<PostgresService> StartAsync() => PostgresService.StartAsync(Options);

    /// <summary>Starts a server on the context's service port, at the site of its line. Clients need TLS and <paramref name="password"/>.</summary>
    public static Task<PostgresService> StartAtSiteAsync(TargetContext context, string password) => PostgresService.StartAsync(Options with
    {
        Port = context.ServicePort,
        Tls = new(context.Workspace.Credentials.Certificate, context.Workspace.Credentials.Key),
        Password = password,
        Settings = [.. Options.Settings, "listen_addresses=0.0.0.0"],
        Launcher = context.Line!.Site.Launcher,
    });

    /// <summary>Waits until a query is answered through <paramref name="way"/>.</summary>
    public static Task WaitUntilReadyAsync(RunningTarget way, TimeProvider time, CancellationToken cancellationToken)
    {
        return way.WaitForAsync("1", "a query", AskAsync, time, cancellationToken);

        async Task<string> AskAsync(CancellationToken stop) =>
            (await PostgresService.Program("psql").RunAsync(["-XAtc", "select 1", Address(way.Port)], stop)).AllText.Trim();
    }

    /// <summary>Runs commands of psql in one session, and gives what psql wrote.</summary>
    public static Task<string> RunPsqlAsync(int port, string[] commands, CancellationToken cancellationToken) =>
        RunClientAsync("psql", port, ["-X", "--set=ON_ERROR_STOP=1", .. commands.Select(command => $"--command={command}")], cancellationToken);

    /// <summary>Runs pgbench, and gives what it wrote.</summary>
    public static Task<string> RunPgbenchAsync(int port, string[] arguments, CancellationToken cancellationToken) =>
        RunClientAsync("pgbench", port, arguments, cancellationToken);

    // The loads read the clients' output, so it must be in English.
    private static async Task<string> RunClientAsync(string program, int port, string[] arguments, CancellationToken cancellationToken) =>
        (await Tool.Env.RunAsync(["LC_ALL=C", PostgresService.Program(program).Require(), .. arguments, Address(port)], cancellationToken)).Succeeded().AllText;

    private static string Address(int port) => $"host=127.0.0.1 port={port} user=postgres dbname=postgres sslmode=disable gssencmode=disable";
}
