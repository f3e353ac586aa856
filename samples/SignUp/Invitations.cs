using System.Diagnostics;
using System.Text.Json;

namespace SignUp;

/// <summary>What <c>pico invite --output json</c> prints, as far as this application needs it.</summary>
/// <param name="File">The file for the customer. It holds the secret, so it is neither stored nor logged.</param>
/// <param name="Record">The PicoCustomer, which holds only the secret's hash.</param>
internal sealed record Invitation(AgentFile File, JsonElement Record);

/// <summary>The agent's configuration.</summary>
internal sealed record AgentFile(string Name, string Content);

/// <summary>Runs <c>pico invite</c>, which contacts no server and needs no permission.</summary>
internal sealed class Invitations(PicoSettings settings)
{
    /// <summary>Makes a secret, the customer's file and its record.</summary>
    public async Task<Invitation> WriteAsync(Customer customer, CancellationToken cancellationToken)
    {
        // Only host and port come from the visitor. The door leads to TCP endpoints, and so TLS ends at the customer's service.
        var endpoint = $"{Customer.Entry}/tcp://{customer.Service.Host}:{customer.Service.Port}";
        string[] access = settings.Workers is "" ? ["--no-services"] : ["--client", settings.Workers];
        string[] arguments =
            ["invite", customer.Name, endpoint, .. access, "--server", settings.Server, "--namespace", settings.Namespace, "--output", "json"];
        using var pico = Process.Start(new ProcessStartInfo(settings.Program, arguments) { RedirectStandardOutput = true, RedirectStandardError = true })!;
        var (output, error) = (pico.StandardOutput.ReadToEndAsync(cancellationToken), pico.StandardError.ReadToEndAsync(cancellationToken));
        await pico.WaitForExitAsync(cancellationToken);
        return pico.ExitCode == 0
            ? JsonSerializer.Deserialize<Invitation>(await output, JsonSerializerOptions.Web)!
            : throw new InvalidOperationException($"pico invite failed: {await error}");
    }
}
