using Pico.Core;
using Pico.Tests.Fixtures.Cli;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel.Protocol;

namespace Pico.Tests.Core;

public sealed class PrintableTextTests
{
    [Theory]
    [InlineData("a\u202Eb\u2066c\u200Fd\u061Ce", "a?b?c?d?e")]
    [InlineData("a\u200Bb\uFEFFc\u00ADd\U000E0041e", "a?b?c?d?e")]
    [InlineData("a\u001Bb\u0085c\u2028d", "a?b?c?d")]
    [InlineData("Müller 東京 שלום \U0001F469\u200D\U0001F4BB", "Müller 東京 שלום \U0001F469\u200D\U0001F4BB")]
    public void Text_LosesWhatCannotBeSeen_AndKeepsEveryScript(string text, string shown) => Assert.Equal(shown, PrintableText.Of(text));

    [Fact]
    public async Task Table_OfAnAgentWhoseNameReversesText_ShowsAQuestionMark()
    {
        await using var server = await TestServer.StartAsync();
        await using var agent = await TestAgent.ConnectAsync(server, new TunnelHello { Id = "1", Name = "acme\u202Egpj" });
        Assert.Null(await agent.RegisterAsync("db"));

        var (_, output, _) = await CommandLine.RunAsync("status", "tunnels", "--server", $"{server.Server.AdminAddress}");

        Assert.Contains("acme?gpj", output, StringComparison.Ordinal);
    }
}
