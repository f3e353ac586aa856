using System.Reflection;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.AspNetCore;

/// <summary>The running sample, <c>samples/Orders</c>.</summary>
internal sealed class SampleProcess : IAsyncDisposable
{
    private const int Sigterm = 15;

    private SampleProcess(BackgroundProcess process, Uri port) => (Process, Port) = (process, port);

    /// <summary>The sample's project.</summary>
    public static string Folder { get; } = Path.Combine(Repository.Root, "samples", "Orders");

    /// <summary>The process itself.</summary>
    public BackgroundProcess Process { get; }

    /// <summary>The sample's own port.</summary>
    public Uri Port { get; }

    /// <summary>Starts the sample as it was built, or as the <paramref name="native"/> program, and waits until the servers know it.</summary>
    public static async Task<SampleProcess> StartAsync(IEnumerable<ServerProcess> servers, string? native = null)
    {
        var configuration = typeof(SampleProcess).Assembly.GetCustomAttribute<AssemblyConfigurationAttribute>()!.Configuration;
        string[] program = native is null ? ["dotnet", Path.Combine(Folder, "bin", configuration, "net11.0", "Orders.dll")] : [native];
        var port = new Uri($"http://127.0.0.1:{Ports.Free()}");
        string[] options = ["--contentRoot", Folder, "--urls", $"{port}", "--Pico:Server", string.Join(',', servers.Select(server => server.Upstream))];
        var environment = new Dictionary<string, string>
        {
            ["DOTNET_TieredPGO"] = "0",
            ["DOTNET_hostBuilder__reloadConfigOnChange"] = "false",
            ["Logging__LogLevel__Microsoft.Extensions.Diagnostics.HealthChecks"] = "None", // it logs each unhealthy answer as an error
        };
        var sample = new SampleProcess(BackgroundProcess.Start(program[0], [.. program[1..], .. options], environment), port);
        await sample.WaitUntilHealthyAsync();
        await ServerProcess.WaitUntilKnownAsync(servers, "orders");
        return sample;
    }

    /// <summary>Waits until both endpoints are registered.</summary>
    public Task WaitUntilHealthyAsync() =>
        Process.WaitUntilAsync("the sample is healthy", token => Readiness.IsOkAsync(new(Port, "/admin/health"), token), BackgroundProcess.StartPatience);

    /// <summary>Stops it as a supervisor does, and checks that it has logged no error.</summary>
    public async Task StopAsync()
    {
        Process.Signal(Sigterm);
        Assert.Equal(0, await Process.WaitForExitAsync(TunneledApp.Patience));
        Assert.True(!Process.Log.Contains("fail:", StringComparison.Ordinal), Process.Log);
    }

    public ValueTask DisposeAsync() => Process.DisposeAsync();
}
