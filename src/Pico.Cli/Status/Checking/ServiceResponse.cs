using System.Net;
using Pico.Core.Net;
using Pico.Server.Admin.Status;

namespace Pico.Cli.Status.Checking;

/// <summary>Judges a response that came from the service of <paramref name="endpoint"/> itself.</summary>
internal sealed class ServiceResponse(EndpointStatus endpoint)
{
    private const string Step = ServiceStep.Name;
    private const string UseLocalHost = "add ?host=local to the endpoint's address";
    private const string UseServerName = "?server-name=NAME to the endpoint's address, with the site's name.";

    /// <summary>The Host header that the endpoint's <c>host</c> setting gives each request; null if the service gets the client's.</summary>
    private readonly string? _fixedHost = endpoint.Settings?.FirstOrDefault(static setting => setting.Name == "host")?.Value;

    /// <summary>The finding for the response to a request for <paramref name="address"/>. <paramref name="summary"/> has its status and time.</summary>
    public Finding Evaluate(Uri address, HttpResponseMessage response, string summary) => response.StatusCode switch
    {
        >= HttpStatusCode.InternalServerError => Finding.Doubtful(
            Step, $"{summary}, from the service itself", "The request reached the service; check the service's own log for the cause."),
        HttpStatusCode.MisdirectedRequest => ExplainMisdirection($"{summary}: the service rejects the Host header '{_fixedHost ?? address.Authority}'"),
        HttpStatusCode.Forbidden when _fixedHost is null => Finding.Doubtful(
            Step, $"{summary}, from the service itself, for the Host header '{address.Authority}'",
            $"If the service accepts only its own address as the Host, as many development servers do, {UseLocalHost}."),
        >= HttpStatusCode.MultipleChoices and < HttpStatusCode.BadRequest when IsSamePageOverHttps(address, response.Headers.Location) =>
            Finding.Doubtful(Step, $"{summary}: the service redirects to HTTPS", AdviseHttps(address)),
        _ when _fixedHost is null && !IsPublicName(address) =>
            Finding.Good(Step, $"{summary}, for the Host header '{address.Authority}'; clients that use a public hostname send another"),
        _ => Finding.Good(Step, summary),
    };

    // Only a service with TLS can select its site by SNI.
    private Finding ExplainMisdirection(string text) => Finding.Doubtful(Step, text, (endpoint.IsServicePlain, _fixedHost) switch
    {
        (true, null) => $"To send the service's own address instead, {UseLocalHost}.",
        (true, _) => "Set the endpoint's host to a name that the service accepts. It may need the port too.",
        (_, null) => $"To send the service's own address instead, {UseLocalHost}. If it selects its site by the TLS server name (SNI), add {UseServerName}",
        _ => $"The service may select its site by the TLS server name (SNI). Add {UseServerName}",
    });

    private bool IsPublicName(Uri address) => address.Host.StartsWith($"{endpoint.Id}.", StringComparison.OrdinalIgnoreCase);

    // The port is ignored, because the service knows only its own. A redirect to another page or host, such as a login, is ordinary.
    private static bool IsSamePageOverHttps(Uri address, Uri? location) =>
        location is { IsAbsoluteUri: true, Scheme: "https" } && IsSameHost(address, location) && location.PathAndQuery == address.PathAndQuery;

    private static bool IsSameHost(Uri address, Uri location) => HostName.HasAsciiForm(location) && location.IdnHost == address.IdnHost;

    // A service that trusts X-Forwarded-Proto is right to redirect a client that has used HTTP.
    private static string AdviseHttps(Uri address) =>
        (address.Scheme == "https" ? "" : "This check used HTTP, so clients that use HTTPS may not be affected. ")
        + "Point the endpoint to the service's TLS port with https://, or make the service trust X-Forwarded-Proto. Otherwise browsers loop on this redirect.";
}
