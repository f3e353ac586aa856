using System.Text;
using Pico.Agent.Dialing;
using Pico.Cli.Bench;
using Pico.Cli.Settings;
using Pico.Configuration.Commands;
using Pico.Core;
using Pico.Core.Net;

namespace Pico.Cli.Verbs;

/// <summary><c>pico bench</c>: how an endpoint does under load, through a server's proxy port.</summary>
internal static class BenchVerb
{
    public static Verb Create() => new Verb<BenchSettings>(
        new VerbText
        {
            Name = "bench",
            Summary = "Load-test an endpoint and print latencies and errors.",
            Details =
                "Sends requests to an endpoint through a server's proxy port. Prints latency percentiles, throughput, statuses and Pico's "
                + "error codes. These are real requests, so choose ones without side effects. A request's latency ends with the last byte of its "
                + "response. The figures include requests that timed out, and are accurate to 1 %. Ctrl-C stops early and prints the results. Exit "
                + "code: 0 if every request got a status below 400, 1 otherwise, 2 for invalid usage.",
            Examples =
            [
                ("Ten connections for ten seconds at full speed, to the local server", "pico bench my-endpoint"),
                ("Latency at 500 requests per second", "pico bench my-endpoint --rate 500 --connections 50 --duration 1m"),
                ("Ten thousand POSTs over TLS with a token, with JSON output",
                    "pico bench my-endpoint --server https://pico.example.com --token-file token --requests 10000 --body-file order.json "
                        + "--header 'Content-Type: application/json' --output json"),
            ],
            Docs = StatusVerb.Docs,
        },
        () => BenchSettings.Definitions,
        RunAsync)
        .Argument("endpoint", StatusCheckSettings.Endpoint, s => s.Endpoint, (s, v) => s.Endpoint = v, "The endpoint.");

    private static async Task<int> RunAsync(BenchSettings settings, VerbContext context)
    {
        var senders = new List<HttpSender>();
        try
        {
            var token = settings.Token.Length > 0 ? settings.Token : await new TokenSource(settings.TokenFile).ReadAsync(context.Stopping);
            var body = settings.BodyFile.Length > 0 ? await File.ReadAllBytesAsync(settings.BodyFile, context.Stopping) : Encoding.UTF8.GetBytes(settings.Body);
            while (senders.Count < settings.Connections)
                senders.Add(new HttpSender(settings, token, body));
            if (new ProxyChoice().For(new Uri(settings.Server)) is { } proxy)
                context.Warn($"the requests go through the HTTP proxy {proxy}, which affects the results; set NO_PROXY to bypass it");
            await context.Error.WriteLineAsync(
                $"Sending real load: {settings.MethodInEffect} {settings.Path} to the endpoint {settings.Endpoint} at {Secrets.HideInUrl(settings.Server)}, "
                + $"{settings.Connections} at a time, "
                + $"{(settings.Requests > 0 ? $"{settings.Requests} times" : $"for {settings.Duration.TotalSeconds} s")}. Press Ctrl-C to stop.");
            var pace = new Pace(settings.Rate, settings.Requests, settings.Duration, TimeProvider.System);
            var result = await BenchProgress.ShowAsync(new BenchRun(pace, TimeProvider.System).RunAsync(senders, context.Stopping), pace, context.Error);
            if (settings.IsJson)
                BenchText.WriteJson(context.Out, settings, result);
            else
                BenchText.Write(context.Out, settings, result);
            return result.Failed == 0 ? ExitCode.Clean : ExitCode.Failure;
        }
        catch (Exception e) when (HttpDoor.IsWrongSetting(e))
        {
            return context.Fail(e.Message, ExitCode.Usage);
        }
        finally
        {
            senders.ForEach(s => s.Dispose());
        }
    }
}
