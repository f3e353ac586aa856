using Pico.IntegrationTests.ClientProxy;
using Pico.IntegrationTests.Fixtures;
using static Pico.IntegrationTests.Workers.WorkersNetwork;

namespace Pico.IntegrationTests.Workers;

/// <summary>Runs the command and the samples of the page on shared workers. Each must also refuse a certificate for another name.</summary>
public sealed class WorkersGuideTests
{
    private const string Hosts = "127.0.0.1 pico.example.com";

    // Keeps the sample's pool open, and says when it has a new connection.
    private const string Poller = """
        class Poller {
            public static void main(String[] arguments) throws Exception {
                var pool = Worker.open();
                pool.setMaximumPoolSize(1);
                var first = Worker.query(pool, "select pg_backend_pid()");
                System.out.println(Worker.query(pool, "select 42"));
                while (true) {
                    try {
                        if (!Worker.query(pool, "select pg_backend_pid()").equals(first)) System.out.println("found again");
                    } catch (java.sql.SQLException e) {
                        System.out.println(e);
                    }
                    Thread.sleep(100);
                }
            }
        }
        """;

    private static readonly string[] Jars = ["/usr/share/java/postgresql.jar", "/usr/share/java/HikariCP.jar", "/usr/share/java/slf4j-api.jar"];

    private static string RunJava => $"java -cp .:{string.Join(':', Jars)}";

    [Slow]
    [Fact(Timeout = 900_000)]
    public async Task PsqlPythonAndJdbc_ReachTheDatabase_AndThePoolFindsItAgainAfterTheSidecarIsKilled()
    {
        ClientProxyGuideTests.Java.Require();
        Tool.Psql.Require();
        if (!Array.TrueForAll(Jars, File.Exists) || (await Command.RunAsync(Tool.Python, "-c", "import psycopg")).ExitCode != 0)
            throw Tool.Missing("A driver for PostgreSQL", "libhikaricp-java libpostgresql-jdbc-java python3-psycopg");
        await using var network = new WorkersNetwork(await Site.CreateAsync(Hosts));
        await network.StartAsync();
        var sidecar = await network.StartSidecarAsync();

        await AssertVerifiesAsync(network, "worker.sh", Blocks("Connect to a database")[0], "bash worker.sh");
        await AssertVerifiesAsync(network, "worker.py", Guide.Sample("Workers/worker.py"), $"{Tool.Python.Require()} worker.py");
        network.Folder.Write("NameVerifier.java", Guide.Sample("Workers/NameVerifier.java"));
        network.Folder.Write("Poller.java", Poller);
        var compile = $"javac -cp {string.Join(':', Jars)} *.java";
        await AssertVerifiesAsync(network, "Worker.java", Guide.Sample("Workers/Worker.java"), $"{compile} && {RunJava} Worker");

        var pool = await network.StartWorkerAsync("42", $"exec {RunJava} Poller");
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
              <PropertyGroup><OutputType>Exe</OutputType><TargetFramework>net11.0</TargetFramework><ImplicitUsings>true</ImplicitUsings></PropertyGroup>
              <ItemGroup><PackageReference Include="Npgsql" Version="11.0.*" /></ItemGroup>
            </Project>
            """);
        (await Command.RunAsync(new("dotnet", "dotnet-sdk-11.0"), "restore", network.Folder.File("net"))).Succeeded(); // the site has no way out

        await AssertVerifiesAsync(network, "worker.go", Guide.Sample("Workers/worker.go"), $"GO111MODULE=off GOPATH=/usr/share/gocode {go} run worker.go");
        await AssertVerifiesAsync(network, "net/Worker.cs", Guide.Sample("Workers/Worker.cs"), "dotnet run --project net --no-restore --disable-build-servers");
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
}
