using System.Net;
using Pico.Agent;
using Pico.Agent.ClientPorts.Targets;
using Pico.Agent.Memory;
using Pico.Core.Addresses;

namespace Pico.Tests.Agent.ClientPorts.Targets;

/// <summary>The targets of <c>PORT=*</c>, and the addresses that they get. PICO_TEST_SEED repeats a run.</summary>
public sealed class AddressTableTests
{
    internal const string Key = "0123456789abcdef";

    [Theory]
    [InlineData("ACME-db", "acme-db")]
    [InlineData("acme-net/DB.Corp:05432", "acme-net/db.corp:5432")]
    [InlineData("acme-net/db.corp.:5432", "acme-net/db.corp.:5432")]
    [InlineData("acme-net/[FD00:0::5]:443", "acme-net/[fd00::5]:443")]
    [InlineData("acme-net/[::ffff:10.2.0.5]:443", "acme-net/10.2.0.5:443")]
    [InlineData("", null)]
    [InlineData("*", null)]
    [InlineData("acme-db/", null)]
    [InlineData("acme-db\n", null)]
    [InlineData("acme-db:5432", null)]
    [InlineData("acme-net/db.corp", null)]
    [InlineData("acme-net/db.corp:0", null)]
    [InlineData("acme-net/db.corp:5432/postgres", null)]
    public void NormalizeTarget_GivesOneSpelling_OrNone(string text, string? expected) => Assert.Equal(expected, ForwardedPort.NormalizeTarget(text));

    [Fact]
    public void NormalizeTarget_RandomText_TakesWhatAFixedPortTakes_AndKeepsItsMeaning()
    {
        var random = TestSeed.CreateRandom();
        string[] endpoints = ["db", "Acme-1", "-", "", "*", "\u212A", new('x', 63), "a b"];
        string[] parts = ["/", "/h", "/H.corp", ".", ":", ":443", ":0", ":65536", "/[::1]", "/10.0.0.1", "/010.0.0.1", "[", " ", "\n", "%2F", "é", "\0"];
        var accepted = 0;
        for (var i = 0; i < 20_000; i++)
        {
            var text = random.GetItems(endpoints, 1)[0] + string.Concat(random.GetItems(parts, random.Next(4)));
            var (port, target) = (ForwardedPort.Of(new IPEndPoint(IPAddress.Loopback, 1), text), ForwardedPort.NormalizeTarget(text));

            Assert.True(port.FindProblem() is null == target is not null, text);
            if (target is null)
                continue;
            accepted++;
            var normal = ForwardedPort.Of(port.Listen, target);
            Assert.Equal(target, ForwardedPort.NormalizeTarget(target));
            Assert.DoesNotContain(target, c => c is <= ' ' or > '~');
            Assert.Equal(port.EndpointId, normal.EndpointId, ignoreCase: true);
            Assert.Equal(Destination.Parse(port.Destination ?? ""), Destination.Parse(normal.Destination ?? ""));
        }

        Assert.InRange(accepted, 1_000, 19_000);
    }

    [Fact]
    public void Addresses_OfTargetsThatComeAndGo_NeverRepeat_AndAvoidTheUsualLoopback()
    {
        // A choice by chance would repeat about 12 of so many. The counter also passes its largest value.
        var table = Create(first: AddressPermutation.Size - 1 - TestSeed.CreateRandom().Next(10_000), used: 0);
        var seen = new HashSet<IPAddress>();
        for (var i = 0; i < 20_000; i++)
        {
            var address = table.FindNext()!;
            table.Add("acme-db", address);
            table.Remove("acme-db");

            Assert.True(seen.Add(address), $"{address} is repeated");
            Assert.True(address.GetAddressBytes() is [127, not (0 or 255), _, _], $"{address}");
        }
    }

    [Fact]
    public void Permutation_WithAnotherKey_GivesOtherAddresses_ThatFollowNoOrder()
    {
        var (one, other) = (new AddressPermutation(Key), new AddressPermutation(Key + "x"));
        var counters = Enumerable.Range(0, 1_000).ToArray();

        Assert.DoesNotContain(counters, counter => one.Map(counter).Equals(other.Map(counter)));
        Assert.InRange(counters.Select(counter => one.Map(counter).GetAddressBytes()[1]).Distinct().Count(), 230, 256);
    }

    [Fact]
    public void FindNext_WhenTheCounterWasLost_PassesOverAddressesInUse()
    {
        var taken = Create(first: 7, used: 0).FindNext()!;

        var table = new AddressTable(new(Key, 7, 0), new Dictionary<string, IPAddress> { ["acme-db"] = taken });

        Assert.NotEqual(taken, table.FindNext());
    }

    [Fact]
    public void FindNext_WhenAllAreSpent_DoesNotBeginAgain() => Assert.Null(Create(first: 7, used: AddressPermutation.Size).FindNext());

    [Fact]
    public void MemoryPlan_Of128MiB_HasRoomForAllTargets_AndTheConnectionsThatTheManualNames()
    {
        var plan = new MemoryPlan(Heap: 96 << 20, IsLimited: true);

        Assert.True(plan.Listeners >= AddressTable.MaxTargets);
        Assert.True(plan.Streams - (AddressTable.MaxTargets * MemoryPlan.ListenerBytes) >= 1_400 * MemoryPlan.StreamBytes);
    }

    [Fact]
    public void Shares_OfAnEndpointThatTakesAllItCan_LeaveAQuarterToTheOthers_AndComeBack()
    {
        var shares = new EndpointShares();
        var held = Enumerable.Range(0, 76).Select(taken => shares.Take("frozen", new(100 - taken, "add memory"))).ToArray();

        Assert.StartsWith("frozen has 76 connections", Assert.Throws<IOException>(() => shares.Take("frozen", new(24, "add memory"))).Message, StringComparison.Ordinal);
        shares.Take("other", new(24, "add memory")).Dispose();
        held[0].Dispose();
        shares.Take("frozen", new(25, "add memory")).Dispose();
    }

    [Fact]
    public void Failures_OfManyTargets_ShareOneBound_AndOnlyThoseThatWereSaidRecover()
    {
        var clock = new TestClock();
        var all = new RepeatedMessage(clock);
        var targets = Enumerable.Range(0, 100).Select(i => new RepeatedMessage(clock, kind => all.ShouldSay($"{i} {kind}"))).ToArray();

        Assert.Equal(6, targets.Count(target => target.ShouldSay("no server")));
        Assert.Equal(6, targets.Count(target => target.Clear()));
    }

    private static AddressTable Create(int first, int used) => new(new(Key, first, used), new Dictionary<string, IPAddress>());
}
