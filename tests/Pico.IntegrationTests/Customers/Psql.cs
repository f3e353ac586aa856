namespace Pico.IntegrationTests.Customers;

/// <summary>psql at a port of loopback.</summary>
internal static class Psql
{
    public static Task<CommandResult> RunAsync(int port, string query) => Command.RunAsync(Tool.Psql, Arguments(port, query));

    /// <summary>Starts a query that outlasts the test.</summary>
    public static BackgroundProcess Hold(int port) => BackgroundProcess.Start(Tool.Psql.Require(), Arguments(port, "select pg_sleep(900)"));

    /// <summary>How many such queries the database at <paramref name="port"/> runs.</summary>
    public static async Task<string> CountHeldAsync(int port) =>
        (await RunAsync(port, "select count(*) from pg_stat_activity where wait_event = 'PgSleep'")).Succeeded().Text.Trim();

    private static string[] Arguments(int port, string query) => ["-h", "127.0.0.1", "-p", $"{port}", "-U", "postgres", "-Atc", query];
}
