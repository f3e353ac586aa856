using System.Runtime.Versioning;
using Pico.Core.Files;

namespace Pico.AgentCommands.Installing.Systemd;

/// <summary>Finds configured files that pass the check, which runs as root, but that the unprivileged service could not use.</summary>
[SupportedOSPlatform("linux")]
internal static class ServiceFiles
{
    private const string Remedy = $"put it in {SystemdAgent.Folder}, and specify its absolute path";

    // The systemd unit hides these folders from the service.
    private static readonly string[] Hidden = ["/home/", "/root/", "/run/user/", "/tmp/", "/var/tmp/"];

    /// <summary>Returns a message for each unusable file.</summary>
    public static List<string> FindProblems(AgentSettings settings)
    {
        var options = settings.Agent;
        var problems = new List<string>();
        if (options.ConnectionLog.Length > 0 && !LogOutput.IsStandardOutput(options.ConnectionLog))
            problems.Add("connection-log: the service cannot write files; use stdout, which goes to the journal");

        Add("token-file", options.TokenFile, FindInUnit);
        // systemd gives the agent copies of these two files, but the agent also checks that the configured paths exist. So the paths must not be hidden.
        Add("server-tls.key-file", options.ServerTls.KeyFile, path => FindInUnit(path) ?? FindHidden(path));
        Add("server-tls.certificate-file", options.ServerTls.CertificateFile, path => FindInUnit(path) ?? FindHidden(path));
        Add("server-tls.ca-file", options.ServerTls.CaFile, FindUnreadable);
        Add("http-proxy-ca-file", options.HttpProxy.CaFile, FindUnreadable);
        Add("endpoints-file", settings.EndpointsFile, FindUnreadable);
        Add("pod-labels-file", settings.PodLabelsFile, FindUnreadable);
        foreach (var endpoint in options.Endpoints)
            Add($"ca of {endpoint.Id}", endpoint.Tls?.CaFile ?? "", FindUnreadable);
        // A missing client certificate or key must not block installing a new secret or narrower access. The check already reports it.
        foreach (var file in NamedFile.ListClientFiles(settings))
            Add(file.Place, file.Path, path => FindSpecial(path) ?? FindHidden(path));
        return problems;

        void Add(string option, string path, Func<string, string?> find)
        {
            if (path.Length > 0 && (Path.IsPathRooted(path) ? find(path) : $"is a relative path; {Remedy}") is { } problem)
                problems.Add($"{option}: {path} {problem}");
        }
    }

    private static string? FindInUnit(string path) => FindSpecial(path) ?? InputFile.ExplainAbsence(path);

    // In a unit file, line breaks and characters such as % and \ have a special meaning.
    private static string? FindSpecial(string path) =>
        path.All(c => char.IsAsciiLetterOrDigit(c) || c is '/' or '.' or '-' or '_' or '@' or '+') ? null : $"has special characters; {Remedy}";

    private static string? FindUnreadable(string path)
    {
        if (FindHidden(path) is var hidden && (hidden is not null || !File.Exists(path)))
            return hidden;
        return Lacks(path, UnixFileMode.OtherRead) ? "cannot be read by the service; run chmod o+r on it"
            : Lacks(path, UnixFileMode.OtherWrite) ? null
            : "is world-writable; run chmod o-w on it";
    }

    private static string? FindHidden(string path)
    {
        path = Path.GetFullPath(path);
        if (Array.Exists(Hidden, folder => path.StartsWith(folder, StringComparison.Ordinal)))
            return $"is in a directory that the service cannot see; {Remedy}";
        for (var folder = Path.GetDirectoryName(path); folder is not null; folder = Path.GetDirectoryName(folder))
        {
            if (Directory.Exists(folder) && Lacks(folder, UnixFileMode.OtherExecute))
                return $"is under {folder}, which the service cannot access; {Remedy}";
        }

        return null;
    }

    private static bool Lacks(string path, UnixFileMode permission) => (File.GetUnixFileMode(path) & permission) == 0;
}
