using Pico.IntegrationTests.Controls;
using Pico.IntegrationTests.Door;
using Pico.IntegrationTests.Fixtures;
using static Pico.IntegrationTests.Workers.WorkersNetwork;

namespace Pico.IntegrationTests.Workers;

/// <summary>Runs the recipes of the page on shared workers. Each must also refuse a certificate for another name.</summary>
public sealed class WorkersGuideTests
{
    private const string Hosts = "127.0.0.1 pico.example.com";

    private static readonly string[] Jars = ["/usr/share/java/postgresql.jar", "/usr/share/java/HikariCP.jar", "/usr/share/java/slf4j-api.jar"];

    private static string RunJava => $"java -cp .:{string.Join(':', Jars)} Worker";

    [Slow]
    [Fact(Timeout = 900_000)]
    public async Task PsqlPythonAndJdbc_ReachTheDatabase_AndThePoolFindsItAgainAfterTheSidecarIsKilled()
    {
        DoorGuideTests.Java.Require();
        Tool.Psql.Require();
        if (!Array.TrueForAll(Jars, File.Exists) || (await Command.RunAsync(Tool.Python, "-c", "import psycopg")).ExitCode != 0)
            throw Tool.Missing("A driver for PostgreSQL", "libhikaricp-java libpostgresql-jdbc-java python3-psycopg");
        await using var network = new WorkersNetwork(await Site.CreateAsync(Hosts));
        await network.StartAsync();
        var sidecar = await network.StartSidecarAsync();

        await AssertVerifiesAsync(network, "worker.sh", Blocks("psql")[0], "bash worker.sh");
        var python = Blocks("Python", "python")[0] + "print(connection.execute('select 42').fetchone()[0])";
        await AssertVerifiesAsync(network, "worker.py", python, $"{Tool.Python.Require()} worker.py");
        network.Folder.Write("NameVerifier.java", "import java.util.Properties;\nimport javax.net.ssl.SSLSession;\n" + Blocks("JDBC", "java")[0]);
        await AssertVerifiesAsync(network, "Worker.java", WriteJava(), $"javac -cp {string.Join(':', Jars)} *.java && {RunJava}");

        var pool = await network.StartWorkerAsync("42", $"exec {RunJava} stay");
        await sidecar.DisposeAsync(); // SIGKILL
        await network.StartSidecarAsync(); // the worker does not POST again
        await pool.WaitUntilAsync(
            "the pool has a new connection", _ => Task.FromResult(pool.Log.Contains("found again", StringComparison.Ordinal)), BackgroundProcess.StartPatience);
    }

    /// <summary>It needs Debian's golang-go and golang-github-jackc-pgx-v4-dev, and fetches Npgsql: <c>--filter-trait Runs=BeforeRelease</c>.</summary>
    [Fact(Timeout = 900_000)]
    [Trait("Runs", "BeforeRelease")]
    public async Task GoAndDotNet_ReachTheDatabase()
    {
        var go = new Tool("go", "golang-go golang-github-jackc-pgx-v4-dev").Require();
        await using var network = new WorkersNetwork(await Site.CreateAsync(Hosts));
        await network.StartAsync();
        await network.StartSidecarAsync();
        network.Folder.Write("net/worker.csproj", """
            <Project Sdk="Microsoft.NET.Sdk">
              <PropertyGroup><OutputType>Exe</OutputType><TargetFramework>net10.0</TargetFramework><ImplicitUsings>true</ImplicitUsings></PropertyGroup>
              <ItemGroup><PackageReference Include="Npgsql" Version="10.0.*" /></ItemGroup>
            </Project>
            """);
        (await Command.RunAsync(new("dotnet", "dotnet-sdk-10.0"), "restore", network.Folder.File("net"))).Succeeded(); // the site has no way out

        await AssertVerifiesAsync(network, "worker.go", WriteGo(), $"GO111MODULE=off GOPATH=/usr/share/gocode {go} run worker.go");
        var csharp = $"using Npgsql;\n{Blocks(".NET", "csharp")[0]}Console.WriteLine(pool.CreateCommand(\"select 42\").ExecuteScalar());";
        await AssertVerifiesAsync(network, "net/Worker.cs", csharp, "dotnet run --project net --no-restore --disable-build-servers");
    }

    private static async Task AssertVerifiesAsync(WorkersNetwork network, string file, string program, string command)
    {
        network.Folder.Write(file, program.Replace("db.corp", "other.corp", StringComparison.Ordinal));
        var refused = await network.RunAsync(command);
        network.Folder.Write(file, program);

        Assert.Equal("42", (await network.RunAsync(command)).Succeeded().Text.Trim());
        Assert.NotEqual(0, refused.ExitCode);
        Assert.Matches("(?i)certificate|verified", refused.Error);
    }

    private static string WriteJava() => $$"""
        import com.zaxxer.hikari.HikariDataSource;
        import java.io.IOException;
        import java.net.URI;
        import java.net.http.*;
        import java.net.http.HttpRequest.BodyPublishers;
        import java.net.http.HttpResponse.BodyHandlers;
        import java.sql.SQLException;

        class Worker {
            static String query(HikariDataSource pool, String sql) throws SQLException {
                try (var connection = pool.getConnection(); var rows = connection.createStatement().executeQuery(sql)) {
                    rows.next();
                    return rows.getString(1);
                }
            }

            public static void main(String[] arguments) throws Exception {
                {{Blocks("JDBC", "java")[1]}}
                pool.setMaximumPoolSize(1);
                var first = query(pool, "select pg_backend_pid()");
                System.out.println(query(pool, "select 42"));
                while (arguments.length > 0) {
                    try {
                        if (!query(pool, "select pg_backend_pid()").equals(first)) System.out.println("found again");
                    } catch (SQLException e) {
                        System.out.println(e);
                    }
                    Thread.sleep(100);
                }
            }
        }
        """;

    private static string WriteGo() => $$"""
        package main

        import ("context"; "database/sql"; "errors"; "fmt"; "io"; "net/http"; "os"; "strings"; "time")
        import ("github.com/jackc/pgx/v4"; "github.com/jackc/pgx/v4/stdlib")

        func open() (*sql.DB, error) {
        {{Blocks("Go", "go")[0]}}
        }

        func main() {
            var answer int
            pool, err := open()
            if err == nil { err = pool.QueryRow("select 42").Scan(&answer) }
            if err != nil { panic(err) }
            fmt.Println(answer)
        }
        """;
}
