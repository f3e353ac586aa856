using Pico.Agent.Endpoints;
using Pico.AgentCommands.Endpoints;
using Pico.Configuration.Loading;
using Pico.Core;
using Pico.Core.Files;

namespace Pico.AgentCommands.Installing;

/// <summary>A file of this machine that a configuration names.</summary>
/// <param name="Option">The option, or the setting of <paramref name="Endpoint"/>, that names it.</param>
/// <param name="Path">Its path, as it is written.</param>
/// <param name="Use">What the agent does with it.</param>
/// <param name="Endpoint">The endpoint that it is for; null if it is for the whole agent.</param>
internal sealed record NamedFile(string Option, string Path, FileUse Use, EndpointSpec? Endpoint = null)
{
    /// <summary>The option that names the file with the agent's secret.</summary>
    public const string TokenFile = "token-file";

    /// <summary>Where the configuration names it, such as <c>client-key of erp</c>.</summary>
    public string Place => Endpoint is null ? Option : $"{Option} of {Endpoint.Id}";

    /// <summary>The files to which <paramref name="settings"/> give access, by the declarations of its options and endpoint settings.</summary>
    public static IEnumerable<NamedFile> ListIn(AgentSettings settings) =>
        ListAll(settings).Where(file => file.Use != FileUse.Read || UncPath.Is(file.Path));

    /// <summary>All files that <paramref name="settings"/> name, including those that give no access, such as CA files.</summary>
    public static IEnumerable<NamedFile> ListAll(AgentSettings settings)
    {
        var ofOptions =
            from file in OptionsFile.ListFiles(AgentSettings.Definitions, settings)
            where !(file.Use == FileUse.Written && LogOutput.IsStandardOutput(file.Path))
            select new NamedFile(file.Name, file.Path, file.Use);
        var ofEndpoints =
            from endpoint in AllEndpoints.Of(settings)
            from setting in SettingDefinition.All
            where setting.Rule.File != FileUse.None
            select new NamedFile(setting.Name, setting.Value(endpoint) as string ?? "", setting.Rule.File, endpoint);
        return ofOptions.Concat(ofEndpoints).Where(file => file.Path.Length > 0);
    }

    /// <summary>The client certificates and keys of all endpoints.</summary>
    public static IEnumerable<NamedFile> ListClientFiles(AgentSettings settings) =>
        ListIn(settings).Where(file => file is { Endpoint: not null, Use: FileUse.Login });

    /// <summary>True if <paramref name="path"/> refers to this file.</summary>
    public bool IsAt(string path) =>
        Resolve(Path).Equals(Resolve(path), OperatingSystem.IsWindows() ? StringComparison.OrdinalIgnoreCase : StringComparison.Ordinal);

    /// <summary>Describes the file's use, for an administrator who does not know the option.</summary>
    public string Describe(IEnumerable<Uri> servers)
    {
        var vendor = ConfigChanges.Describe(servers);
        return Use switch
        {
            FileUse.Sent => $"{Place}: the content of {Path} is sent to {vendor}",
            FileUse.Login when Endpoint is not null =>
                $"{Place}: the agent authenticates to {ConfigChanges.AddressOf(Endpoint)} with {Path} on behalf of {vendor}",
            FileUse.Login => $"{Place}: the agent authenticates to {vendor} with {Path}",
            FileUse.Obeyed => $"{Place}: {vendor} can reach whatever {Path} lists, even after that file changes",
            FileUse.Written => $"{Place}: the agent writes to {Path}",
            _ => $"{Place}: Windows authenticates as you to the machine that hosts {Path}",
        };
    }

    // The kernel and .NET resolve ".." differently after a symbolic link, so such paths are compared literally.
    private static string Resolve(string path) =>
        path.Length == 0 || path.Contains("..", StringComparison.Ordinal) || path.Contains('\0', StringComparison.Ordinal) || UncPath.Is(path)
            ? path
            : System.IO.Path.GetFullPath(path);
}
