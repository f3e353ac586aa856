using Pico.Core;

namespace Pico.AgentCommands.Checking;

/// <summary>The steps of <c>check</c>, by the names that it prints.</summary>
internal static class CheckStep
{
    public const string File = "file";
    public const string Health = "health";
    public const string Name = "name";
    public const string Tcp = "TCP";
    public const string Proxy = "proxy";
    public const string Tls = "TLS";
    public const string WebSocket = "WebSocket";
    public const string Credential = "credential";
    public const string Packets = "packets";
    public const string Permission = "permission";
    public const string Service = "service";
    public const string Kernel = "kernel";
    public const string InForce = "in force";
}

/// <summary>Prints what <c>check</c> finds as it goes: a line for each step, and the remedy below a step that fails.</summary>
internal sealed class CheckReport(TextWriter output)
{
    private readonly List<string> _failed = [];

    /// <summary>The steps that have failed, in order.</summary>
    public IReadOnlyList<string> Failed => _failed;

    /// <summary>True if a server does not know the credential. A suspended customer's credential counts as known.</summary>
    public bool IsCredentialUnknown { get; set; }

    /// <summary>The step has passed.</summary>
    public void Pass(string step, string text) => Write("ok", step, text);

    /// <summary>Reports a skipped step or a harmless finding.</summary>
    public void Note(string step, string text) => Write("note", step, text);

    /// <summary>The step shows what is probably a mistake. It does not fail the check.</summary>
    public void Warn(string step, string text) => Write("WARNING", step, text);

    /// <summary>The step has failed.</summary>
    public void Fail(string step, string text, string remedy)
    {
        _failed.Add(step);
        Write("FAILED", step, text);
        Write("", "", "→ " + remedy);
    }

    // The text is sanitized because it can quote servers, proxies and certificates.
    private void Write(string mark, string step, string text) => output.WriteLine($"{mark,-8}{step,-12}{PrintableText.Of(text)}");
}
