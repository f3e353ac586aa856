using Pico.Agent.Endpoints;
using Pico.Agent.Local;
using Pico.AgentCommands.Endpoints;
using Pico.AgentCommands.Installing;
using Pico.AgentCommands.Status;
using Pico.Configuration.Commands;
using Pico.Core;

namespace Pico.AgentCommands.Checking;

/// <summary>
/// People check a vendor's file before they trust it. But the check uses the secrets and keys that the file names, and sends its health requests.
/// So the check lists these actions first, and asks for consent unless an agent on this machine already performs them.
/// </summary>
internal static class CheckConsent
{
    private const string FilesRefused =
        "this file is not in effect, and there is no terminal to prompt on, so the check does not use the files listed above. "
        + "To allow them, run the check in a terminal, or pass each one as a flag, such as --token-file FILE";

    private const string RequestsUnasked =
        "this file is not in effect, and there is no terminal to prompt on, so the check proceeds with the actions listed above. "
        + "If you have not reviewed the file, use this instead: pico-agent install FILE --if-wider refuse";

    /// <summary>Lists the files and health requests that the check would use, and asks if needed. Returns false if consent is lacking.</summary>
    /// <param name="config">The file that is to be checked.</param>
    /// <param name="context">The command's context.</param>
    /// <param name="findInstalled">Returns the installed agents.</param>
    public static async Task<bool> AskAsync(AgentConfig config, VerbContext context, Func<IEnumerable<InstalledAgent>> findInstalled)
    {
        var settings = config.Settings;
        NamedFile[] files = [.. config.Files.Where(file => IsFromFile(file.Endpoint is null ? file.Option : OptionOf(file.Endpoint)))];
        EndpointSpec[] asked = [.. AllEndpoints.Of(settings).Where(spec => spec.Health is { Path.Length: > 0 } && IsFromFile(OptionOf(spec)))];
        if (files.Length + asked.Length == 0)
            return true;

        var report = new CheckReport(context.Out);
        foreach (var file in files)
            report.Note(CheckStep.File, file.Describe(settings.Agent.Servers));
        foreach (var spec in asked)
            report.Note(CheckStep.Health, $"{spec.Id}: {ConfigChanges.AddressOf(spec)} will receive GET {spec.Health!.Path}");

        // Output files need no consent, because the check writes nothing.
        AgentConfig[] installed = [.. findInstalled().Select(AgentConfig.InForce)];
        var usesNewFile = KnownFiles.FindNew(config, installed, installed).Intersect(files).Any(file => file.Use != FileUse.Written);
        var sendsNewRequest = asked.Select(RequestOf).Except(installed.SelectMany(other => AllEndpoints.Of(other.Settings)).Select(RequestOf)).Any();
        if (!(usesNewFile || sendsNewRequest) || await IsRunningAsync(settings, context))
            return true;

        // A file's content would leave this machine. A health request and its response do not, so scripts may send one.
        const string Prompt = "This file is not in effect. Allow the check to perform the actions above?";
        return await Question.AskAsync(context, Prompt, usesNewFile ? FilesRefused : RequestsUnasked) ?? !usesNewFile;

        // Values from flags or environment variables need no consent, because the administrator chose them.
        bool IsFromFile(string option) =>
            context.Effective.First(effective => effective.Name == option) is var value
            && (value.IsDefault || value.Source.StartsWith($"{config.Path}:", StringComparison.Ordinal));

        string OptionOf(EndpointSpec spec) => settings.Agent.Endpoints.Any(own => own.Id == spec.Id) ? "endpoints" : "endpoints-file";
    }

    private static (string, string?, string?, string?) RequestOf(EndpointSpec spec) => (spec.Url, spec.Tls?.ServerName, spec.Policy.Host, spec.Health?.Path);

    // True if a connected agent already runs with this configuration, so the check needs no consent.
    // A disconnected agent may be unable to read a file that this process would read and use.
    private static async Task<bool> IsRunningAsync(AgentSettings settings, VerbContext context) =>
        await AgentState.TryAskAsync(settings.Agent.StatusSocket, context.Stopping) is { IsConnected: true, Config.Digest: var digest }
        && digest == ConfigDigest.Of(context.ConfigContent.Span);
}
