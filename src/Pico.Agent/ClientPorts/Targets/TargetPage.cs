using System.Security.Cryptography;
using System.Text;
using Pico.Agent.Local;
using Pico.Core;
using Pico.Core.Addresses;

namespace Pico.Agent.ClientPorts.Targets;

/// <summary>
/// The page <c>/ports/KEY/TARGET</c> of <c>PORT=*</c>. POST returns the target's address, GET reports on its last connection, and DELETE closes its listener.
/// The secret key blocks requests that the application makes for its users (SSRF). So no response or log repeats the path.
/// </summary>
/// <param name="key">The forwarder's <c>ports-key</c>.</param>
/// <param name="ports">Its listeners.</param>
/// <param name="time">The clock.</param>
internal sealed class TargetPage(string key, TargetPorts ports, TimeProvider time)
{
    private readonly byte[] _key = Encoding.UTF8.GetBytes(key);

    /// <summary>Answers a request whose path begins with <see cref="ForwardedPort.PagePath"/>, in one line.</summary>
    public async Task<LocalResponse> AnswerAsync(LocalRequest request, CancellationToken cancellationToken)
    {
        var parts = request.Path[ForwardedPort.PagePath.Length..].Split('/', 2);
        if (!CryptographicOperations.FixedTimeEquals(Encoding.UTF8.GetBytes(parts[0]), _key))
            return LocalServer.Text(404, "page not found");
        // Clients escape the brackets of an IPv6 address, and some also the slash and the colon.
        if (parts is not [_, var written] || request.Query.Length > 0 || ForwardedPort.NormalizeTarget(Uri.UnescapeDataString(written)) is not { } target)
            return LocalServer.Text(400, $"the target is malformed: after /ports/KEY/, specify {ForwardedPort.TargetForm}");
        try
        {
            switch (request.Method)
            {
                case "POST":
                    return LocalServer.Text(200, (await ports.AddAsync(target, cancellationToken)).ToString());
                case "GET":
                    return await ReportAsync(target, cancellationToken);
                case "DELETE":
                    await ports.RemoveAsync(target, cancellationToken);
                    return LocalServer.Text(200, "deleted");
                default:
                    return LocalServer.Text(405, "only POST, GET and DELETE are allowed");
            }
        }
        catch (PortRefusalException e)
        {
            return LocalServer.Text(e.IsLimit ? 429 : 503, PrintableText.Of(e.Message));
        }
    }

    private async Task<LocalResponse> ReportAsync(string target, CancellationToken cancellationToken)
    {
        if (ports.FindOutcome(target) is not { } outcome)
            return LocalServer.Text(404, "the target has no address: send a POST to assign one");
        return await outcome.FindFailureAsync(time, cancellationToken) is { } reason
            ? LocalServer.Text(502, PrintableText.Of(reason))
            : LocalServer.Text(200, "ok");
    }
}
