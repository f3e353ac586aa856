using Pico.Model;
using Pico.Server.Admin.Api;
using Pico.Server.Admin.Status;
using Pico.Server.Errors;
using Pico.Server.Hosting;
using Pico.Server.Upstreams;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel.Protocol;

namespace Pico.Tests.Server.Admin.Api;

public sealed class EndpointListTests
{
    private readonly TestClock _time = new();
    private readonly RouteTable _routes = TestParts.Routes();
    private readonly EndpointList _list;

    public EndpointListTests()
    {
        var node = new ServerOptions { NodeId = "node-1" }.CreateIdentity();
        _list = new EndpointList(_routes, new EndpointReporter(node, new(_time), _time), node);
    }

    [Fact]
    public void List_TenTimesTheEndpoints_GivesEachPageWithTheSameMemory()
    {
        const int Pages = 20;
        Add(0, 10_000);
        var (_, ofTenThousand) = ReadPages(1);
        Add(10_000, 100_000);

        var (ids, ofHundredThousand) = ReadPages(Pages);

        Assert.Equal(Enumerable.Range(0, Pages * 1000).Select(i => $"endpoint-{i:d6}"), ids);
        // A page that was cut out of a sorted list of all would take ten times as much.
        Assert.InRange(ofHundredThousand, 0, ofTenThousand * 3 / 2);

        void Add(int from, int to)
        {
            for (var i = from; i < to; i++)
                _routes.Add(new TestUpstream($"endpoint-{i:d6}"));
        }

        (List<string> Ids, long LeastBytes) ReadPages(int count)
        {
            var (found, next, least) = (new List<string>(), "", long.MaxValue);
            for (var i = 0; i < Math.Max(count, 3); i++) // the first ones also make what stays
            {
                var before = GC.GetAllocatedBytesForCurrentThread();
                var page = List($"limit=1000{next}");
                least = Math.Min(least, GC.GetAllocatedBytesForCurrentThread() - before);
                found.AddRange(page.Items.Select(e => e.Id));
                next = $"&continue={page.Continue}";
            }

            return (found, least);
        }
    }

    [Fact]
    public void List_Filters_GivesWhatFitsAll()
    {
        _routes.Add(new TestUpstream("orders-http"));
        _routes.Add(new TestUpstream("orders-db", protocol: EndpointProtocol.Tcp));
        _routes.Add(new TestUpstream("users-db", protocol: EndpointProtocol.Tcp));

        Assert.Equal(["orders-db", "orders-http"], Ids("search=ORDERS"));
        Assert.Equal(["orders-db", "users-db"], Ids("protocol=tcp"));
        Assert.Equal(["orders-db"], Ids("protocol=tcp&search=orders&holder=node-1&state=healthy"));
        Assert.Empty(Ids("holder=node-2"));
    }

    [Fact]
    public void List_SortedByErrors_NamesTheWorstFirst()
    {
        foreach (var id in new[] { "a", "b", "c" })
            _routes.Add(new TestUpstream(id));
        Count("a", 5, 200);
        Count("b", 5, 502);
        Count("c", 1, 502);

        Assert.Equal(["b", "c", "a"], Ids("sort=errors"));
        Assert.Equal(["a", "b", "c"], Ids("sort=rate"));
        Assert.Equal(["b", "c"], Ids("state=unhealthy"));
        var page = List("sort=errors&limit=1");
        Assert.Equal(["c", "a"], List($"sort=errors&continue={page.Continue}").Items.Select(e => e.Id));
    }

    [Fact]
    public void State_OfAnEndpoint_FollowsItsUpstreamsAndItsRequests()
    {
        var (first, second) = (new TestUpstream("a", _time), new TestUpstream("a", _time));
        _routes.Add(first);
        _routes.Add(second);
        Assert.Equal(EndpointState.Healthy, State());

        first.OpenFailed(StreamError.ServiceUnreachable);
        Assert.Equal(EndpointState.Degraded, State());
        second.Open = false;
        Assert.Equal(EndpointState.Failing, State());
        first.Silent = true;
        Assert.Equal(EndpointState.Unavailable, State());
        first.Silent = false;

        first.OpenSucceeded();
        Assert.Equal(EndpointState.Healthy, State()); // a tunnel that closes, as in a roll, is no trouble
        second.Open = true;
        Count("a", 4, 502);
        Assert.Equal(EndpointState.Failing, State());
        _time.Advance(TimeSpan.FromSeconds(2));
        Count("a", 4, 200);
        Assert.Equal(EndpointState.Degraded, State());
        _time.Advance(TimeSpan.FromSeconds(10));
        Assert.Equal(EndpointState.Healthy, State());
    }

    [Fact]
    public void State_OfAnUnreachableService_IsTheSameDuringAnEjectionAndAfterIt()
    {
        var upstream = new TestUpstream("a", _time);
        _routes.Add(upstream);
        Count("a", 3, 502);

        upstream.OpenFailed(StreamError.ServiceUnreachable);
        Assert.Equal((true, EndpointState.Failing), (upstream.IsEjected, State()));
        _time.Advance(TimeSpan.FromSeconds(2));
        Assert.Equal((false, EndpointState.Failing), (upstream.IsEjected, State()));
    }

    [Fact]
    public void State_OfAnEndpointThatFailsForLong_StaysFailingWhileItIsAskedFor()
    {
        _routes.Add(new TestUpstream("a", _time));
        Count("a", 1, 500);
        Assert.Equal(EndpointState.Degraded, State());
        Count("a", 1, 500);

        for (var minute = 0; minute < 10; minute++)
        {
            Count("a", 1, 500);
            _time.Advance(TimeSpan.FromSeconds(50));
            Assert.Equal(EndpointState.Failing, State());
        }

        _time.Advance(TimeSpan.FromSeconds(11));
        Assert.Equal(EndpointState.Healthy, State());
    }

    [Theory]
    [InlineData("limit=0", "from 1 to 1000")]
    [InlineData("limit=1001", "from 1 to 1000")]
    [InlineData("limit=x", "from 1 to 1000")]
    [InlineData("protocol=udp", "http, h2c, tcp")]
    [InlineData("sort=size", "id, state, rate")]
    [InlineData("colour=red", "search, protocol")]
    [InlineData("search=a&search=b", "twice")]
    [InlineData("continue=!!", "a previous page")]
    [InlineData("sort=rate&continue=MXxpZHwwfGE", "different sort order")]
    public void List_BadQuery_SaysWhatWouldBeRight(string query, string right)
    {
        var refusal = Assert.Throws<QueryException>(() => List(query));

        Assert.Contains(right, refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void List_AnEndpointOfManyUpstreams_NamesSomeAndCountsAll()
    {
        for (var i = 0; i < 50; i++)
            _routes.Add(new TestUpstream("wide"));

        var endpoint = Assert.Single(List("").Items);

        Assert.Equal((EndpointReporter.UpstreamsInList, 50), (endpoint.Upstreams.Count, endpoint.UpstreamCount));
    }

    private EndpointState State() => Assert.Single(List("").Items).State;

    private void Count(string id, int requests, int status)
    {
        Assert.True(_routes.TryGet(id, out var endpoint));
        for (var i = 0; i < requests; i++)
            endpoint.Traffic.Count(_time.GetTimestamp(), _time.TimestampFrequency, 1000, status, ProxyError.None);
    }

    private IEnumerable<string> Ids(string query) => List(query).Items.Select(e => e.Id);

    private StatusPage<EndpointStatus> List(string query) => _list.List(AdminQuery.Parse(query, EndpointList.Parameters));
}
