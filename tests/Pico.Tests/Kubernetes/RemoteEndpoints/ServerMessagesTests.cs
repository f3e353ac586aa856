using System.Text;
using System.Threading.Channels;
using Pico.Kubernetes.RemoteEndpoints;
using Pico.Model;
using Pico.Tests.Fixtures.Kubernetes;

namespace Pico.Tests.Kubernetes.RemoteEndpoints;

public sealed class ServerMessagesTests
{
    private static readonly string Status = "event: status\ndata: " + $$"""{"servicePorts":"1-9","items":[{{Port("a", 0)}},{{Port("b", 0)}}]}""" + "\n\n";

    private readonly Channel<byte[]> _body = Channel.CreateUnbounded<byte[]>();
    private readonly Channel<PortChanges> _answers = Channel.CreateUnbounded<PortChanges>();
    private readonly TestClock _time = new();

    [Fact]
    public async Task Changes_InAnyPieces_ReplaceWhatTheyName_AndOtherMessagesAreSkipped()
    {
        var text = "retry: 2000\n\n" + Status + ":\n\nevent: problem\ndata: {}\n\n"
            + Change($$"""{"servicePorts":"1-9","items":[{{Port("c", 3)}}],"removed":["a"],"customers":[{"name":"acme","agents":[]}]}""")
            + Change($$"""{"servicePorts":"1-5","items":[{{Port("c", 4)}}],"removedCustomers":["acme"]}""");
        foreach (var piece in Encoding.UTF8.GetBytes(text).Chunk(7))
            _body.Writer.TryWrite(piece);
        _body.Writer.Complete();

        await ReadAsync();

        _answers.Writer.Complete();
        Assert.Equal(
            ["1-9 a0,b0 0", "1-9 b0,c3 1", "1-5 b0,c4 0"],
            await _answers.Reader.ReadAllAsync(TestContext.Current.CancellationToken)
                .Select(a => $"{a.ServicePorts} {string.Join(',', a.Items.Select(port => port.Endpoint + port.Port))} {a.Customers!.Count}")
                .ToListAsync(TestContext.Current.CancellationToken));
    }

    [Theory]
    [InlineData("{\"items\":[]}")]
    [InlineData("event: change\ndata: {\"items\":[]}\n\n")]
    [InlineData("event: status\ndata: {\"items\":[null]}\n\n")]
    [InlineData("event: status\ndata: {\"items\":[],\"customers\":[{}]}\n\n")]
    public async Task Answer_ThatIsNoStreamOfPorts_IsRefused(string text)
    {
        _body.Writer.TryWrite(Encoding.UTF8.GetBytes(text));
        _body.Writer.Complete();

        await Assert.ThrowsAsync<InvalidDataException>(ReadAsync);
    }

    [Fact]
    public async Task Server_ThatMissesItsHeartbeats_CountsAsSilent()
    {
        _body.Writer.TryWrite(Encoding.UTF8.GetBytes(Status));
        var reading = ReadAsync();
        await _answers.Reader.ReadAsync(TestContext.Current.CancellationToken);

        Assert.Equal(TimeSpan.FromSeconds(7), await _time.ElapseAsync(typeof(ServerMessages)));

        await Assert.ThrowsAsync<TimeoutException>(() => reading);
    }

    private static string Port(string endpoint, int port) => $$"""
        {"endpoint":"{{endpoint}}","port":{{port}},"address":"","source":"","state":"","protocol":"","connections":0,"upstreams":0,"agents":[]}
        """;

    private static string Change(string json) => $"event: change\ndata: {json}\n\n";

    private async Task ReadAsync()
    {
        await using var body = new LineStream(_body.Reader);
        await new ServerMessages(body, _time).ReadAsync(answer => _answers.Writer.TryWrite(answer), TestContext.Current.CancellationToken);
    }
}
