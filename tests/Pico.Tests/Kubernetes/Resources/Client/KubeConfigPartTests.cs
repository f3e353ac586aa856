using Pico.Kubernetes.Resources.Client;

namespace Pico.Tests.Kubernetes.Resources.Client;

public sealed class KubeConfigPartTests : IDisposable
{
    private static readonly string[] Lines =
    [
        "apiVersion: v1", "kind: Config", "current-context: a", "clusters:", "- name: a", "  cluster:", "    server: https://127.0.0.1:6443",
        "    tls-server-name: 'kubernetes'", "# Who calls it.", "", "users:", "- name: me", "  user:", "    token: secret",
    ];

    private readonly TempFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData(2)]
    [InlineData(5)]
    [InlineData(6)]
    [InlineData(7)]
    [InlineData(8)]
    [InlineData(11)]
    [InlineData(13)]
    [InlineData(14)]
    public void Tab_IsReportedAtItsLine(int line)
    {
        var withTab = "\t" + Lines[line - 1].TrimStart();
        foreach (var ending in new[] { "\n", "\r\n" })
            Assert.EndsWith($", line {line}: found a tab; indent with spaces", Refuse(line, withTab, ending), StringComparison.Ordinal);
    }

    [Fact]
    public void OtherMistake_IsNotReportedAtTheFirstLine() => Assert.Matches(", line 1[23]: (?!found a tab)", Refuse(13, " user:", "\n"));

    private string Refuse(int line, string replacement, string ending)
    {
        var file = _folder.Write("config", string.Join(ending, Lines.Select((text, index) => index == line - 1 ? replacement : text)));
        return Assert.Throws<FormatException>(() => KubeConfigPart.Read(file)).Message;
    }
}
