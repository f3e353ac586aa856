using Pico.Server.Proxy.Connections;

namespace Pico.Tests.Server.Proxy.Connections;

/// <summary>Which FIN is passed on to the service, in simulated time.</summary>
public sealed class ClientFinTests
{
    [Theory]
    [InlineData("head sent 500 fin", false)]
    [InlineData("head sent 501 fin", true)]
    [InlineData("fin 3000 head sent", false)]
    [InlineData("head 100 fin 3000 sent", false)]
    [InlineData("head 600 fin 3000 sent", true)] // it has left while its agent was awaited
    [InlineData("head 600 fin", false)] // the service has nothing yet
    [InlineData("upload 9000 fin 100 sent", false)]
    [InlineData("upload 9000 sent 400 fin", false)]
    [InlineData("upload 9000 sent 600 fin", true)]
    [InlineData("head sent 600 over fin", false)]
    [InlineData("head sent over 9000 fin head sent", false)] // the FIN has overtaken the next request of a kept connection
    public void Fin_AtThisMoment_IsPassedOnOnlyIfItIsLate(string events, bool isPassedOn)
    {
        var time = new TestClock();
        var fin = new ClientFin(time);
        var isTold = false;

        foreach (var step in events.Split(' '))
        {
            if (step is "head" or "upload")
                fin.BeginRequest(time.GetTimestamp(), isWhole: step == "head");
            else if (step == "sent")
                fin.PassTo(() => isTold = true);
            else if (step == "fin")
                fin.Record();
            else if (step == "over")
                Assert.False(fin.Release());
            else
                time.Advance(TimeSpan.FromMilliseconds(int.Parse(step)));
        }

        Assert.Equal(isPassedOn, isTold);
        Assert.True(!isTold || fin.Release(), "A stream that was told must not serve another client.");
    }
}
