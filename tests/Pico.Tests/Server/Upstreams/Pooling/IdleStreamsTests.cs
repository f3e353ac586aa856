using System.Text;
using Pico.Server.Upstreams.Pooling;
using Pico.Tests.Fixtures.Tunnel;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;

namespace Pico.Tests.Server.Upstreams.Pooling;

public sealed class IdleStreamsTests
{
    private readonly TestClock _time = new();
    private readonly List<TunnelStream> _services = [];
    private readonly IdleStreams _idle;

    public IdleStreamsTests() => _idle = new IdleStreams(_time);

    [Fact]
    public async Task Rent_AfterReturns_GivesTheLastFirst()
    {
        await using var pair = await TunnelPair.CreateAsync();
        var first = await OpenAsync(pair);
        var second = await OpenAsync(pair);
        _idle.Return(first.Server, IdleStreams.MaxAge);
        _idle.Return(second.Server, IdleStreams.MaxAge);

        Assert.True(_idle.TryRent(StreamReuse.Any, out var rented));
        Assert.Same(second.Server, rented);
        Assert.True(_idle.TryRent(StreamReuse.Any, out rented));
        Assert.Same(first.Server, rented);
        Assert.False(_idle.TryRent(StreamReuse.Any, out _));
    }

    [Fact]
    public async Task Stream_ThatIsNeverIdleForLong_IsRetiredAfter40Seconds()
    {
        await using var pair = await TunnelPair.CreateAsync();
        var stream = (await OpenAsync(pair)).Server;
        for (var second = 0; second < 40; second++)
        {
            _idle.Return(stream, TimeSpan.MaxValue);
            _time.Advance(TimeSpan.FromSeconds(1));
            Assert.True(_idle.TryRent(StreamReuse.Any, out _));
        }

        _idle.Return(stream, TimeSpan.MaxValue);

        Assert.False(_idle.TryRent(StreamReuse.Any, out _));
    }

    [Theory]
    [InlineData("closed")]
    [InlineData("reset")]
    [InlineData("data")]
    public async Task Rent_StreamThatTheServiceTouchedWhileIdle_IsNeverGiven(string what)
    {
        await using var pair = await TunnelPair.CreateAsync();
        var (good, touched) = (await OpenAsync(pair), await OpenAsync(pair));
        _idle.Return(good.Server, IdleStreams.MaxAge);
        _idle.Return(touched.Server, IdleStreams.MaxAge);
        switch (what)
        {
            case "closed": touched.Client.CompleteOutput(); break;
            case "reset": touched.Client.Abort(StreamError.ServiceReset); break;
            default: await touched.Client.WriteAsync(Encoding.ASCII.GetBytes("HTTP/1.1 408"), TestContext.Current.CancellationToken); break;
        }

        // What is sent on a stream afterwards comes afterwards.
        await good.Client.WriteAsync(new byte[1], TestContext.Current.CancellationToken);
        var result = await good.Server.Input.ReadAsync(TestContext.Current.CancellationToken);
        good.Server.Input.AdvanceTo(result.Buffer.End);

        Assert.True(_idle.TryRent(StreamReuse.Any, out var rented));
        Assert.Same(good.Server, rented);
        Assert.False(_idle.TryRent(StreamReuse.Any, out _));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Rent_StreamWhoseResponseNamedNoLifetime_EndsWithTheOneThatTheServiceNamed(bool namedFirst)
    {
        await using var pair = await TunnelPair.CreateAsync();
        var named = TimeSpan.FromSeconds(4);
        _idle.Return((await OpenAsync(pair)).Server, namedFirst ? named : TimeSpan.MaxValue);
        _idle.Return((await OpenAsync(pair)).Server, namedFirst ? TimeSpan.MaxValue : named);

        _time.Advance(named);

        Assert.False(_idle.TryRent(StreamReuse.Any, out _));
        await ExpectOpenAsync(pair, 0);
    }

    [Fact]
    public async Task Rent_OfAServiceThatNamesNoLifetime_GivesStreamsUpToTheMaximumAge()
    {
        await using var pair = await TunnelPair.CreateAsync();
        _idle.Return((await OpenAsync(pair)).Server, TimeSpan.MaxValue);
        _idle.Return((await OpenAsync(pair)).Server, TimeSpan.MaxValue);

        _time.Advance(IdleStreams.MaxAge - TimeSpan.FromSeconds(1));
        Assert.True(_idle.TryRent(StreamReuse.Any, out _));
        _time.Advance(TimeSpan.FromSeconds(1));
        Assert.False(_idle.TryRent(StreamReuse.Any, out _));
    }

    [Fact]
    public async Task Return_MoreThanAreKept_ClosesTheRest()
    {
        await using var pair = await TunnelPair.CreateAsync();
        for (var i = 0; i < IdleStreams.MaxCount + 3; i++)
            _idle.Return((await OpenAsync(pair)).Server, IdleStreams.MaxAge);

        Assert.Equal(IdleStreams.MaxCount, _idle.Count);
        await ExpectOpenAsync(pair, IdleStreams.MaxCount);
    }

    [Fact]
    public async Task Trim_OldStreams_AreClosedAndYoungOnesKept()
    {
        await using var pair = await TunnelPair.CreateAsync();
        _idle.Return((await OpenAsync(pair)).Server, IdleStreams.MaxAge);
        _time.Advance(IdleStreams.MaxAge / 2);
        var young = (await OpenAsync(pair)).Server;
        _idle.Return(young, IdleStreams.MaxAge);
        _time.Advance(IdleStreams.MaxAge / 2);

        _idle.Trim();

        await ExpectOpenAsync(pair, 1);
        Assert.True(_idle.TryRent(StreamReuse.Any, out var rented));
        Assert.Same(young, rented);
    }

    [Fact]
    public async Task Return_ThenNothing_IsClosedByItselfEachTime()
    {
        await using var pair = await TunnelPair.CreateAsync();
        for (var i = 0; i < 2; i++)
        {
            _idle.Return((await OpenAsync(pair)).Server, IdleStreams.MaxAge);
            await ExpectOpenAsync(pair, 1);

            _time.Advance(IdleStreams.MaxAge + IdleStreams.TrimInterval);

            Assert.Equal(0, _idle.Count);
        }

        await ExpectOpenAsync(pair, 0);
    }

    [Fact]
    public async Task Close_WithIdleStreams_ClosesThemAndThoseThatStillCome()
    {
        await using var pair = await TunnelPair.CreateAsync();
        var late = (await OpenAsync(pair)).Server;
        _idle.Return((await OpenAsync(pair)).Server, IdleStreams.MaxAge);

        _idle.Close();
        _idle.Return(late, IdleStreams.MaxAge);

        Assert.False(_idle.TryRent(StreamReuse.Any, out _));
        await ExpectOpenAsync(pair, 0);
    }

    [Fact]
    public async Task Finish_OfAStreamWhoseServiceStaysOpen_SendsAFin_AndLaterAReset()
    {
        await using var pair = await TunnelPair.CreateAsync();
        var (stream, service) = await OpenAsync(pair);

        _idle.Finish(stream);

        Assert.True((await service.Input.ReadAsync(TestContext.Current.CancellationToken)).IsCompleted);
        Assert.Equal(StreamError.None, stream.Error);
        _time.Advance(IdleStreams.TimeToClose);
        await Eventually.TrueAsync(() => service.Error == StreamError.Cancelled);
    }

    [Fact]
    public async Task Clear_ForAFullAgent_FreesItsPlacesAtOnce()
    {
        await using var pair = await TunnelPair.CreateAsync();
        _idle.Return((await OpenAsync(pair)).Server, IdleStreams.MaxAge);

        _idle.Clear();

        Assert.Equal(0, pair.Server.StreamCount);
    }

    // Each service answers a FIN with its own.
    private Task ExpectOpenAsync(TunnelPair pair, int count) => Eventually.TrueAsync(() =>
    {
        foreach (var service in _services.Where(service => service.IsInputClosed))
            service.CompleteOutput();
        return pair.Server.StreamCount == count;
    });

    private async Task<(TunnelStream Server, TunnelStream Client)> OpenAsync(TunnelPair pair)
    {
        var (server, client) = await pair.OpenAsync(TestContext.Current.CancellationToken);
        _services.Add(client);
        return (server, client);
    }
}
