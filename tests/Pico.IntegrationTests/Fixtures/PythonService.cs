namespace Pico.IntegrationTests.Fixtures;

/// <summary>Runs the scripts of the folder Peers with the distribution's Python.</summary>
internal sealed class PythonService : IAsyncDisposable
{
    private PythonService(BackgroundProcess process, int port)
    {
        Process = process;
        Port = port;
    }

    /// <summary>The port that it listens on.</summary>
    public int Port { get; }

    /// <summary>The process itself.</summary>
    public BackgroundProcess Process { get; }

    /// <summary>Starts a script that takes the port as its first argument.</summary>
    public static async Task<PythonService> StartAsync(string script, params string[] moreArguments)
    {
        var port = Ports.Free();
        var service = new PythonService(BackgroundProcess.Start(await RequireAsync(), ["-u", Script(script), $"{port}", .. moreArguments]), port);
        await service.Process.WaitUntilAsync($"{script} listens", () => TcpProbe.Listens(port));
        return service;
    }

    /// <summary>Starts Django's admin site. With a <paramref name="virtualHost"/>, it answers only to that name, and its cookies have that domain.</summary>
    public static async Task<PythonService> StartDjangoAsync(string database, string? virtualHost)
    {
        await RequireAsync("django", "python3-django");
        return await StartAsync("django_site.py", virtualHost is null ? [database] : [database, virtualHost]);
    }

    /// <summary>Runs a script to its end; fails if it does.</summary>
    public static async Task RunAsync(string script, params string[] arguments)
    {
        await RequireAsync();
        (await Command.RunAsync(Tool.Python, [Script(script), .. arguments])).Succeeded();
    }

    /// <summary>Runs a script that makes tokens to its end and gives what it printed; fails if it does.</summary>
    public static async Task<byte[]> MakeTokensAsync(string script, params string[] arguments)
    {
        await RequireAsync("jwt", "python3-jwt");
        await RequireAsync("cryptography", "python3-cryptography");
        // The search for RSA keys takes seconds of processor time, by chance many more, and the other tests compete for it.
        var command = new Command(Tool.Python, [Script(script), .. arguments]) { Timeout = PacedClock.RealPatience };
        return (await command.RunAsync()).Succeeded().Output;
    }

    public ValueTask DisposeAsync() => Process.DisposeAsync();

    /// <summary>The path of a script in the folder Peers.</summary>
    public static string Script(string name) => Path.Combine(AppContext.BaseDirectory, "Peers", name);

    /// <summary>The interpreter. Skips the test if the module is not installed.</summary>
    public static async Task<string> RequireAsync(string module = "websockets", string package = "python3-websockets")
    {
        var program = Tool.Python.Require();
        if ((await Command.RunAsync(Tool.Python, "-c", $"import {module}")).ExitCode != 0)
            throw Tool.Missing($"The module {module}", package);
        return program;
    }
}
