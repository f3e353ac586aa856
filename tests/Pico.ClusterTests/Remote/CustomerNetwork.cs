namespace Pico.ClusterTests.Remote;

/// <summary>A customer's services. They listen on the loopback address of the tests' machine, which no pod can reach.</summary>
internal sealed class CustomerNetwork : IAsyncDisposable
{
    private static readonly string Shared = Path.Combine(Repository.Root, "tests", "Pico.IntegrationTests");

    private readonly DisposableStack _running = new();

    public int DatabasePort { get; private set; }

    public int WebPort { get; } = Ports.Free();

    public int GrpcPort { get; } = Ports.Free();

    public int McpPort { get; } = Ports.Free();

    /// <summary>Starts them, and waits until they listen.</summary>
    public async Task StartAsync()
    {
        if (!Directory.Exists($"{Shared}/node_modules/@grpc/grpc-js"))
            throw Tool.Lacking("The package @grpc/grpc-js is not installed: npm ci --prefix tests/Pico.IntegrationTests");
        var database = await PostgresService.StartAsync();
        _running.Add(database);
        DatabasePort = database.Port;
        await StartNodeAsync($"{Repository.Root}/tests/Pico.ClusterTests/Remote/Peers/services.js", WebPort, GrpcPort);
        await StartNodeAsync($"{Shared}/Peers/mcp_service.js", McpPort);
    }

    /// <summary>Queries the database directly, without Pico.</summary>
    public async Task<string> QueryAsync(string sql) =>
        (await Command.RunAsync(Tool.Psql, "-h", "127.0.0.1", "-p", $"{DatabasePort}", "-U", "postgres", "-Atc", sql)).Succeeded().Text.Trim();

    public ValueTask DisposeAsync() => _running.DisposeAsync();

    private Task StartNodeAsync(string script, params int[] ports)
    {
        var environment = new Dictionary<string, string> { ["NODE_PATH"] = $"{Shared}/node_modules:{Shared}/Peers" };
        var process = BackgroundProcess.Start(Tool.Node.Require(), [script, .. ports.Select(port => $"{port}")], environment);
        _running.Add(process);
        return process.WaitUntilAsync($"{script} listens", () => ports.All(TcpProbe.Listens));
    }
}
