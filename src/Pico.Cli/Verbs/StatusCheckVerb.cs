using Pico.Cli.Settings;
using Pico.Cli.Status;
using Pico.Cli.Status.Checking;
using Pico.Configuration.Commands;

namespace Pico.Cli.Verbs;

/// <summary>
/// <c>pico status check</c>: the way of a request to an endpoint that others serve, step by step: (1) to the proxy port, (2) inside the server, (3) a real request to the service. Other than
/// <c>pico check</c>, which serves an endpoint of its own to see whether a server works at all.
/// </summary>
internal static class StatusCheckVerb
{
    public static Verb Create() => new Verb<StatusCheckSettings>(
        new VerbText
        {
            Name = "check",
            Summary = "Diagnose the request path to an endpoint, step by step.",
            Details =
                "Checks the proxy address, connection, TLS, server, route and tunnels, then sends a real GET to the service. Reports the "
                + "failing step and a remedy. For a TCP endpoint, it opens one connection, like 'pico forward'. A proxy:// endpoint needs "
                + "--destination. A step that cannot be tried is marked with ?. Exit code: 0 if no step fails, 1 if one does, 2 for invalid usage.",
            Examples =
            [
                ("Why is my-endpoint not responding? (server on this host)", "pico status check my-endpoint"),
                ("Why can't a job reach a destination?", "pico status check acme-net --destination db.corp:5432 --client-token-file job.token"),
                ("A remote server, with tokens", "pico status check my-endpoint --proxy https://pico.example.com --server http://localhost:8003 --token-file operator.token --client-token-file client.token"),
            ],
            Docs = StatusVerb.Docs,
        },
        () => StatusCheckSettings.Definitions,
        RunAsync)
        .Argument("id", StatusCheckSettings.Endpoint, s => s.Id, (s, v) => s.Id = v, "The endpoint.")
        .Suggest("id", (s, begun, stop) => KnownNames.EndpointsAsync(s.Admin, begun, stop))
        .Suggest("node", (s, _, stop) => KnownNames.NodesAsync(s.Admin, stop));

    private static async Task<int> RunAsync(StatusCheckSettings settings, VerbContext context)
    {
        var screen = Screen.Of(context.Out);
        try
        {
            using var admin = new AdminClient(settings.Admin);
            await foreach (var finding in WalkAsync(settings, admin, context.Stopping))
            {
                FindingText.Write(screen, finding);
                if (finding.Verdict == CheckVerdict.Broken)
                    return context.Fail($"{settings.Id} cannot be reached: the '{finding.Step}' step failed");
            }
        }
        catch (AdminException e)
        {
            return context.Fail(e.Message, e.Exit);
        }
        catch (FormatException e)
        {
            return context.Fail(e.Message, ExitCode.Usage);
        }

        return ExitCode.Clean;
    }

    private static async IAsyncEnumerable<Finding> WalkAsync(
        StatusCheckSettings settings, AdminClient admin, [System.Runtime.CompilerServices.EnumeratorCancellation] CancellationToken cancellationToken)
    {
        await foreach (var finding in new ProxyDoor(settings, TimeProvider.System).LookAsync(cancellationToken)) // 1.
            yield return finding;
        var server = new ServerView(admin, settings.Id);
        await foreach (var finding in server.LookAsync(cancellationToken)) // 2.
            yield return finding;
        if (settings.Destination.Length > 0 && server.Endpoint?.TakesDestinations == false)
        {
            var text = $"{settings.Destination} was not tried: {settings.Id} always connects to the same service, regardless of the requested destination";
            yield return Finding.Doubtful("route", text, "Only a proxy:// endpoint connects to a destination.");
        }

        yield return await new ServiceStep(settings, server, TimeProvider.System).RunAsync(cancellationToken); // 3.
    }
}
