using System.Globalization;
using Pico.Tunnel.Relaying;

namespace Pico.Tests.Tunnel.Relaying;

public sealed class FarewellTests
{
    /// <summary>Each step is the client's (c) or the service's (s) bytes. "end" is the client's FIN.</summary>
    [Theory]
    [InlineData("c900 s50000 c27 c24 end", true)]
    [InlineData("c900 s50000 c27 s24 c24 end", true)]
    [InlineData("c900 s50000 c27 end s24", true)]
    [InlineData("c900 s50000 c27", false)] // the client has not ended
    [InlineData("s80 c27 end s50000", false)] // in the middle of an answer
    [InlineData("s80 c50000 end", false)] // in the middle of an upload
    [InlineData("c27 end", false)] // a request without an answer
    public void Reset_FollowsAFarewell_OnlyIfBothSidesWereDone(string steps, bool isSaid)
    {
        var farewell = new Farewell();

        foreach (var step in steps.Split(' '))
        {
            var bytes = step == "end" ? 0 : int.Parse(step[1..], CultureInfo.InvariantCulture);
            if (step[0] == 's')
                farewell.RecordService(bytes);
            else
                farewell.RecordClient(bytes, isEnd: step == "end");
        }

        Assert.Equal(isSaid, farewell.IsSaid);
    }
}
