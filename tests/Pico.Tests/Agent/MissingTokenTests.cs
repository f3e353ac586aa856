using Pico.Tests.Fixtures.Agent;

namespace Pico.Tests.Agent;

public sealed class MissingTokenTests
{
    [Fact]
    public async Task Agent_WithoutATokenAtAServerThatWantsOne_NamesTheOption()
    {
        await using var node = new TestNode { Answer = TestNode.Unauthorized };
        using var log = new RecordingLogger();
        await using var agent = new RunningAgent(new() { Servers = [node.Url] }, log);

        await log.WaitForAsync("requires a token (HTTP 401), but none was provided: use --token-file", TimeSpan.FromSeconds(30));

        Assert.DoesNotContain(log.Messages, m => m.Message.Contains("rejected", StringComparison.Ordinal));
    }
}
