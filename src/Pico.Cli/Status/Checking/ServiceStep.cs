using Microsoft.IdentityModel.JsonWebTokens;
using Pico.Agent.Dialing;
using Pico.Cli.Settings;
using Pico.Model;
using Pico.Server.Admin.Status;
using Pico.Tunnel;

namespace Pico.Cli.Status.Checking;

/// <summary>
/// The check's last step, which calls the service as a client would. If a required token is missing, it reports the servers' view and how to get a token.
/// </summary>
/// <param name="settings">The check's options.</param>
/// <param name="server">The results of the earlier steps, which found the endpoint.</param>
/// <param name="time">The clock.</param>
internal sealed class ServiceStep(StatusCheckSettings settings, ServerView server, TimeProvider time)
{
    public const string Name = "service";

    private readonly EndpointStatus _endpoint = server.Endpoint!;

    /// <summary>The finding if the endpoint refuses this machine's address, which says nothing about its service.</summary>
    public static Finding AddressNotPermitted { get; } = Finding.Doubtful(
        Name, "not tried: the endpoint's access rule does not allow this machine's address", "Run the check where the clients run, with --proxy and --server.");

    private Finding AdmitsNobody => Finding.Doubtful(
        Name, "not tried: the endpoint's access rule admits nobody", $"Run 'pico status endpoint {_endpoint.Id}' to see where that rule comes from.");

    public async Task<Finding> RunAsync(CancellationToken cancellationToken)
    {
        string token;
        try
        {
            // The file is read only once, because it may be a pipe.
            token = await new TokenSource(settings.ClientTokenFile).ReadAsync(cancellationToken).WaitAsync(cancellationToken);
        }
        catch (TunnelException e)
        {
            return Finding.Broken("token", e.Message, "Correct --client-token-file.");
        }

        if (token.Length == 0 && _endpoint.NeedsToken == true)
            return EvaluateUntried(Finding.Doubtful(Name, $"not tried: {_endpoint.Id} needs a client token", AdviseToken()));

        var request = new RealRequest(settings, token, new ServiceResponse(_endpoint), time);
        var connection = new RealConnection(settings, token, _endpoint.TakesDestinations, time);
        var finding = _endpoint.Protocol == "tcp" ? await connection.OpenAsync(request: null, cancellationToken)
            : NeedsForward(token) ? await connection.OpenAsync(request, cancellationToken)
            : await request.SendAsync(cancellationToken);
        if (finding == AddressNotPermitted)
            return EvaluateUntried(SettingValues("access").Contains("nobody") ? AdmitsNobody : finding);
        if (finding is { Verdict: CheckVerdict.Broken, Step: Name })
            return await AddCauseAsync(finding, cancellationToken);

        // The proxy port reports a private endpoint as unserved unless the client's token names it.
        var mayBeHidden = finding is { Verdict: CheckVerdict.Broken, Step: "tunnel" or "proxy port" } && SettingValues("access").Contains("private");
        return mayBeHidden
            ? finding with { Advice = $"{finding.Advice} The endpoint is private, so only a token that lists its exact ID can see it." }
            : finding;
    }

    // The proxy port hides the agent's error from clients. The admin port has it, but perhaps only since this check's own request.
    private async Task<Finding> AddCauseAsync(Finding failure, CancellationToken cancellationToken)
    {
        await server.RefreshAsync(cancellationToken);
        return server.InCluster is { ServiceError: { } cause, IsServiceErrorStale: false }
            ? failure with { Text = $"{failure.Text.TrimEnd('.')}. {cause}" }
            : failure;
    }

    // True if the request must go through a tunnel as with `pico forward`.
    // A ServiceAccount's token is accepted there, but not in a plain request to the proxy port.
    private bool NeedsForward(string token)
    {
        try
        {
            return SettingValues("clients").Any() && new JsonWebToken(token).Subject.StartsWith("system:serviceaccount:", StringComparison.Ordinal);
        }
        catch (ArgumentException)
        {
            return false; // it is no JWT, and the server will say so
        }
    }

    // Without a connection of its own, the check goes by what the servers know.
    private Finding EvaluateUntried(Finding untried)
    {
        if (server.InCluster is { ServiceError: { } serviceError, IsServiceErrorStale: false })
            return Finding.Broken(
                Name, $"the last connection to the service failed. {serviceError}", $"Check that the service is running at that address. {untried.Advice}");
        if (_endpoint.State == EndpointState.Unavailable)
            return Finding.Broken(
                "tunnel", $"no tunnel can be used: {_endpoint.Reason ?? "the servers that hold the tunnels cannot be reached"}",
                $"Check the agent and its log. {untried.Advice}");
        var trouble = (server.InCluster ?? _endpoint) switch
        {
            { ServiceError: { } error, FailingSince: var since } => $". The service failed at {ConsoleText.Time(since)}, but may have recovered. {error}",
            { Reason: { } reason } => $". Last error seen by clients: {reason}",
            _ => "",
        };
        return untried with { Text = untried.Text + trouble };
    }

    private string AdviseToken()
    {
        var client = SettingValues("clients").FirstOrDefault()?.Split(", ")[0];
        if (client?.Split('/') is not [var @namespace, var name] || SettingValues("client-audience").FirstOrDefault() is not { } audience)
            return $"To test the service, use --client-token-file with a token that explicitly lists {_endpoint.Id}.";
        return "To test the service, add --client-token-file /dev/stdin (and -i to kubectl exec), and pipe in the output of: "
            + $"kubectl -n {@namespace} create token {(name == "*" ? "default" : name)} --audience {audience}";
    }

    private IEnumerable<string> SettingValues(string name) =>
        (_endpoint.Settings ?? []).Where(setting => setting.Name == name).Select(static setting => setting.Value);
}
