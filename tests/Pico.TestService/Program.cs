using System.Globalization;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Pico.TestService;
using Pico.TestService.Load;

// The service behind the endpoints of the cluster tests: tells which pod and port answered. /wait/MILLISECONDS answers after that time. It listens on every
// port of PORTS, and on SIGTERM finishes what runs. With the arguments "load NAMESPACE/SERVICE" it is a client instead, see LoadPages.
// It answers 503 for the first WARM_UP seconds, and after /fail until /recover. The argument "is-warm" makes it a probe by command.
// It echoes WebSockets, and gRPC calls at GRPC_PORT.
const string WarmFile = "/tmp/warm";
if (args is ["is-warm"])
    return File.Exists(WarmFile) ? 0 : 1;

var warmUp = TimeSpan.FromSeconds(int.Parse(Environment.GetEnvironmentVariable("WARM_UP") ?? "0", CultureInfo.InvariantCulture));
var isWell = warmUp == TimeSpan.Zero;
var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
var ports = (Environment.GetEnvironmentVariable("PORTS") ?? "8080").Split(',').Select(text => int.Parse(text, CultureInfo.InvariantCulture)).ToArray();
builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel =>
{
    foreach (var port in ports)
        kestrel.ListenAnyIP(port);
    if (int.TryParse(Environment.GetEnvironmentVariable("GRPC_PORT"), CultureInfo.InvariantCulture, out var grpcPort))
        kestrel.ListenAnyIP(grpcPort, listener => listener.Protocols = HttpProtocols.Http2);
    kestrel.Limits.MinRequestBodyDataRate = null;
});
builder.Services.Configure<HostOptions>(host => host.ShutdownTimeout = TimeSpan.FromMinutes(1));

await using var app = builder.Build();
await using var load = args is ["load", var service] ? new LoadPages(service) : null;
if (load is not null)
    app.Run(load.AnswerAsync);
else
    app.UseWebSockets().Use(Echoes.AnswerAsync).Run(AnswerAsync);
app.Lifetime.ApplicationStopping.Register(static () => Console.WriteLine($"SIGTERM {TimeProvider.System.GetUtcNow():O}"));
await app.StartAsync();
if (warmUp > TimeSpan.Zero)
{
    await Task.Delay(warmUp, TimeProvider.System);
    Volatile.Write(ref isWell, true);
    await File.WriteAllTextAsync(WarmFile, "");
}

await app.WaitForShutdownAsync();
return 0;

async Task AnswerAsync(HttpContext context)
{
    var path = context.Request.Path.Value ?? "";
    if (path.StartsWith("/wait/", StringComparison.Ordinal))
        await Task.Delay(TimeSpan.FromMilliseconds(int.Parse(path["/wait/".Length..], CultureInfo.InvariantCulture)), TimeProvider.System, context.RequestAborted);
    if (path is "/fail" or "/recover")
        Volatile.Write(ref isWell, path == "/recover");
    else if (!Volatile.Read(ref isWell))
        context.Response.StatusCode = StatusCodes.Status503ServiceUnavailable;
    context.Response.ContentType = "text/plain";
    await context.Response.WriteAsync($"{Environment.MachineName}:{context.Connection.LocalPort} {path}{context.Request.QueryString}\n", context.RequestAborted);
}
