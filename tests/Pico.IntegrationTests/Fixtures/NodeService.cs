namespace Pico.IntegrationTests.Fixtures;

/// <summary>Runs a script of the folder Peers with Node.js, whose HTTP is not .NET's. Packages that scripts need are those of package.json, which <c>npm ci</c> installs beside it.</summary>
internal sealed class NodeService : IAsyncDisposable
{
    private readonly BackgroundProcess _process;

    private NodeService(BackgroundProcess process, int port) => (_process, Port) = (process, port);

    /// <summary>The port that it listens on.</summary>
    public int Port { get; }

    /// <summary>Starts a script that takes the port as its argument, and needs <paramref name="package"/>, if one is given.</summary>
    public static async Task<NodeService> StartAsync(string script, string? package = null)
    {
        var node = Tool.Node.Require();
        if (package is not null)
            Require(package);
        var port = Ports.Free();
        var service = new NodeService(BackgroundProcess.Start(node, [Path.Combine(AppContext.BaseDirectory, "Peers", script), $"{port}"]), port);
        await service._process.WaitUntilAsync($"{script} listens", () => TcpProbe.Listens(port));
        return service;
    }

    public ValueTask DisposeAsync() => _process.DisposeAsync();

    /// <summary>The folder of a package. Skips the test when it is not installed; fails it instead where CI=true.</summary>
    public static string Require(string package)
    {
        // Node looks in the folders above the script, too: package.json is in the project's.
        for (var folder = new DirectoryInfo(AppContext.BaseDirectory); folder is not null; folder = folder.Parent)
        {
            var installed = Path.Combine(folder.FullName, "node_modules", package);
            if (Directory.Exists(installed))
                return installed;
        }

        throw Tool.Lacking($"The package {package} is not installed: npm ci --prefix tests/Pico.IntegrationTests");
    }
}
