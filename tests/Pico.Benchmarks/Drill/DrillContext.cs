using System.Collections.Concurrent;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Pico.Benchmarks.Targets;

namespace Pico.Benchmarks.Drill;

/// <summary>A build of Pico, with the files of its alerts.</summary>
/// <param name="Pico">Its programs.</param>
/// <param name="Rules">Prometheus's rules.</param>
/// <param name="Inhibition">Alertmanager's inhibition rules; null if it has none.</param>
internal sealed record DrillBuild(PicoExecutables Pico, string Rules, string? Inhibition);

/// <summary>
/// One fleet's folder, addresses and processes. Its loopback addresses are its own, so that nothing takes a port while a program is away.
/// </summary>
/// <param name="build">What it runs.</param>
/// <param name="folder">Gets the logs and Prometheus's data, and stays after the run.</param>
/// <param name="network">The first three parts of its addresses.</param>
/// <param name="time">The clock.</param>
/// <param name="cancellationToken">Ends the run.</param>
internal sealed class DrillContext(DrillBuild build, string folder, string network, TimeProvider time, CancellationToken cancellationToken) : IAsyncDisposable
{
    private const int Sigkill = 9;

    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(3);

    private readonly CancellationTokenSource _stopping = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
    private readonly ConcurrentStack<IAsyncDisposable> _programs = [];
    private readonly List<WebApplication> _webs = [];
    private readonly Lock _logging = new();

    public DrillBuild Build => build;

    public TimeProvider Time => time;

    /// <summary>Fires when the fleet's case is over.</summary>
    public CancellationToken Stopping => _stopping.Token;

    public HttpClient Http { get; } = new(new SocketsHttpHandler { UseProxy = false }) { Timeout = TimeSpan.FromMinutes(1) };

    /// <summary>The fleet's address with that last part.</summary>
    public string Host(int number) => $"{network}.{number}";

    public string PathOf(string name) => Path.Combine(folder, name);

    /// <summary>Replaces a file in one step, and returns its path.</summary>
    public string Write(string name, string text)
    {
        File.WriteAllText(PathOf($"{name}.new"), text);
        File.Move(PathOf($"{name}.new"), PathOf(name), overwrite: true);
        return PathOf(name);
    }

    /// <summary>Starts a program whose output goes to <c>NAME.log</c>. It is killed with the fleet.</summary>
    public BackgroundProcess Start(string name, params string[] command)
    {
        var process = BackgroundProcess.StartDaemon(name, command, onLine: line => Log(name, line), stopSignal: Sigkill);
        _programs.Push(process);
        return process;
    }

    /// <summary>The same for HAProxy.</summary>
    public async Task<HAProxy> StartHAProxyAsync(string name, string sections)
    {
        var haproxy = await HAProxy.StartAsync(sections, onLine: line => Log($"haproxy-{name}", line));
        _programs.Push(haproxy);
        return haproxy;
    }

    /// <summary>Starts a web server in this process, and returns its host and port.</summary>
    public async Task<string> ServeAsync(RequestDelegate answer)
    {
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().UseUrls("http://127.0.0.1:0");
        var web = builder.Build();
        web.Run(answer);
        _webs.Add(web);
        await web.StartAsync(Stopping);
        return new Uri(web.Urls.First()).Authority;
    }

    public Task DelayAsync(TimeSpan delay) => Task.Delay(delay, time, Stopping);

    /// <summary>Waits until the page at <paramref name="url"/> exists.</summary>
    public Task WaitForPageAsync(BackgroundProcess process, string url) =>
        process.WaitUntilAsync($"{url} answers", async _ => await TryGetAsync(url) is not null, Patience);

    /// <summary>The page at <paramref name="url"/>; null if the request fails.</summary>
    public async Task<string?> TryGetAsync(string url)
    {
        try
        {
            return await Http.GetStringAsync(url, Stopping);
        }
        catch (Exception exception) when (exception is HttpRequestException or TaskCanceledException && !Stopping.IsCancellationRequested)
        {
            return null;
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        foreach (var program in _programs)
            await program.DisposeAsync();
        foreach (var web in _webs)
            await web.DisposeAsync();
        Http.Dispose();
        _stopping.Dispose();
    }

    private void Log(string name, string line)
    {
        lock (_logging)
            File.AppendAllLines(PathOf($"{name}.log"), [line]);
    }
}
