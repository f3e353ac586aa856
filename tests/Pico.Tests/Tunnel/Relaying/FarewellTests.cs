using System.Buffers;
using System.Globalization;
using Pico.Tunnel.Relaying;

namespace Pico.Tests.Tunnel.Relaying;

public sealed class FarewellTests
{
    /// <summary>Each step is the client's (c) or the service's (s) bytes. "end" is the client's FIN, and capitals close with their bytes.</summary>
    [Theory]
    [InlineData("c900 s50000 c27 c24 end", true)]
    [InlineData("c900 s50000 c27 s24 c24 end", true)]
    [InlineData("c900 s50000 c27 end s24", true)]
    [InlineData("c900 s50000 c27", false)] // the client has not ended
    [InlineData("s80 c27 end s50000", false)] // in the middle of an answer
    [InlineData("s80 c50000 end", false)] // in the middle of an upload
    [InlineData("c27 end", false)] // a request without an answer
    [InlineData("c900 s50000 c27 S24", true)] // the client has closed with the service's alert unread
    [InlineData("c900 s50000 c27 C24 c0", true)] // the service has exited with the client's alert unread
    [InlineData("s80 C24 c30", false)] // that was no alert, since more has followed
    [InlineData("c27 s50000 S24", false)] // the reader of a dump is killed
    [InlineData("c27 s50000 S24 c27", false)]
    [InlineData("s80 c50000 S24 c100", false)] // the service has broken an upload off
    [InlineData("s80 S0 c257", false)]
    public void Reset_FollowsAFarewell_OnlyIfBothSidesWereDone(string steps, bool isSaid)
    {
        var farewell = new Farewell();

        foreach (var step in steps.Split(' '))
        {
            var bytes = step == "end" ? 0 : int.Parse(step[1..], CultureInfo.InvariantCulture);
            if (step[0] is 's' or 'S')
                farewell.RecordService(bytes, isEnd: step[0] == 'S');
            else
                farewell.RecordClient(bytes, isEnd: step == "end" || step[0] == 'C');
        }

        Assert.Equal(isSaid, farewell.IsSaid);
    }

    /// <summary>Each record is its header in hex, and the number of bytes that follow.</summary>
    [Theory]
    [InlineData("1703030013+19", true)]
    [InlineData("150303001a+26", true)]
    [InlineData("1703030016+22 1703030013+19", true)]
    [InlineData("1703030013+19 1703030016+22", false)]
    [InlineData("1703030013+18", false)]
    [InlineData("1703030013+20", false)]
    [InlineData("5800000013+19", false)]
    [InlineData("1703+0", false)]
    public void Alert_IsKnownByTheHeaderOfTheLastRecord(string records, bool isAlert)
    {
        var bytes = records.Split(' ').Select(record => record.Split('+'))
            .SelectMany(parts => Convert.FromHexString(parts[0]).Concat(new byte[int.Parse(parts[1], CultureInfo.InvariantCulture)]));

        Assert.Equal(isAlert, Farewell.EndsWithAlert(new ReadOnlySequence<byte>(bytes.ToArray())));
    }
}
