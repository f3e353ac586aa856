using Pico.Server.Proxy.Connections;
using Pico.Tunnel.Transports;

namespace Pico.Tests.Server.Proxy.Connections;

/// <summary>What a client's FIN does to its request, in simulated time. A number is a pause in milliseconds.</summary>
public sealed class ClientFinTests
{
    private const string Nothing = "", Told = "the service is told", Dropped = "the request is dropped";
    private const int CloseNotifySize = 24;

    private readonly TestClock _time = new();
    private TcpArrivals _arrivals = new(Bytes: 100, HasEnded: false);
    private string _outcome = Nothing;

    [Theory]
    [InlineData("head sent 501 fin", Told)]
    [InlineData("upload 9000 sent 600 fin", Told)]
    [InlineData("head sent 600 over fin 9000", Nothing)]
    public void Fin_ThatIsLate_IsPassedOnAtOnce(string events, string outcome) => Assert.Equal(outcome, Play(events));

    [Theory]
    [InlineData("head sent 100 fin 399", Nothing)]
    [InlineData("head sent 100 fin 401", Told)]
    [InlineData("head 100 fin 3000 sent 499", Nothing)]
    [InlineData("head 100 fin 3000 sent 501", Told)]
    [InlineData("fin 3000 head sent 499", Nothing)]
    [InlineData("head sent fin 100 over 9000", Nothing)]
    [InlineData("head sent over 9000 fin head sent 499", Nothing)] // the FIN has overtaken the next request of a kept connection
    [InlineData("head sent fin 400 over head sent 499", Nothing)] // the timer of the request before it
    public void Fin_ThatIsEarly_IsPassedOnHalfASecondAfterTheRequest(string events, string outcome) => Assert.Equal(outcome, Play(events));

    [Theory]
    [InlineData("head 500 fin 9000", Nothing)]
    [InlineData("head 501 fin", Dropped)]
    [InlineData("head sent over again 501 fin", Dropped)]
    [InlineData("upload bytes 1000 fin", Dropped)]
    [InlineData("upload bytes 1000 unread-fin 100", Dropped)]
    [InlineData("upload bytes 1000 close-notify unread-fin 100", Dropped)]
    [InlineData("upload 9000 bytes fin 9000 sent", Nothing)]
    [InlineData("upload 9000 bytes 300 unread-fin 9000 sent", Nothing)]
    [InlineData("upload bytes unread-fin 9000 sent", Nothing)]
    public void UnsentRequest_IsDropped_OnlyIfTheFinIsLate(string events, string outcome) => Assert.Equal(outcome, Play(events));

    [Theory]
    [InlineData("head sent 600 fin 4999", Told)]
    [InlineData("head sent 600 fin 5001", Dropped)]
    [InlineData("head sent 600 fin 4000 answer 60000", Told)]
    [InlineData("head sent answer 600 fin 60000", Told)]
    [InlineData("head sent answer over head sent 600 fin 5001", Dropped)]
    [InlineData("head sent 100 fin 60000", Told)] // a half-close
    public void SentRequest_IsDropped_OnlyIfItsClientHasLeftAndNoResponseBegins(string events, string outcome) => Assert.Equal(outcome, Play(events));

    private string Play(string events)
    {
        var fin = new ClientFin(_time, () => new(_arrivals, CloseNotifySize), () => _outcome = Dropped);
        foreach (var step in events.Split(' '))
            Apply(fin, step);

        Assert.True(_outcome != Dropped || !fin.TryBeginSending(), "A request that was dropped must not be sent.");
        Assert.True(_outcome != Told || fin.Release() != FinEffect.None, "A stream that was told must not serve another client.");
        return _outcome;
    }

    private void Apply(ClientFin fin, string step)
    {
        switch (step)
        {
            case "head" or "upload":
                fin.BeginRequest(_time.GetTimestamp(), isWhole: step == "head");
                break;
            case "bytes" or "close-notify":
                _arrivals = _arrivals with { Bytes = _arrivals.Bytes + (step == "bytes" ? 1000 : CloseNotifySize) };
                break;
            case "sent":
                Assert.True(fin.TryBeginSending());
                fin.PassTo(() => _outcome = Told);
                break;
            case "answer":
                fin.RecordAnswer();
                break;
            case "fin":
                fin.Record();
                break;
            case "unread-fin":
                _arrivals = _arrivals with { HasEnded = true };
                break;
            case "over":
                Assert.Equal(FinEffect.None, fin.Release());
                break;
            case "again":
                fin.BeginRepetition();
                break;
            default:
                _time.Pass(TimeSpan.FromMilliseconds(int.Parse(step)));
                break;
        }
    }
}
