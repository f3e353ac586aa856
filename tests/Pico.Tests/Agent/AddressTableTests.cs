using System.Net;
using Pico.Agent.ClientPorts;
using Pico.Agent.Forwarding;
using Pico.Options.Addresses;

namespace Pico.Tests.Agent;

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
        var random = CreateRandom();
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
        var table = Create(Key, new(First: AddressPermutation.Size - 1 - CreateRandom().Next(10_000), Used: 0));
        var seen = new HashSet<IPAddress>();
        for (var i = 0; i < 20_000; i++)
        {
            var address = table.FindNext()!;
            table.Add("acme-db", address);
            table.Remove("acme-db");

            Assert.True(seen.Add(address), $"{address} is repeated");
            Assert.True(address.GetAddressBytes() is [127, not 0, _, _], $"{address}");
        }
    }

    [Fact]
    public void Permutation_WithAnotherKey_GivesOtherAddresses_ThatFollowNoOrder()
    {
        var (one, other) = (new AddressPermutation(Key), new AddressPermutation(Key + "x"));
        var counters = Enumerable.Range(0, 1_000).ToArray();

        Assert.DoesNotContain(counters, counter => one.Map(counter).Equals(other.Map(counter)));
        Assert.InRange(counters.Select(counter => one.Map(counter).GetAddressBytes()[1]).Distinct().Count(), 230, 256);
        Assert.False(AddressPermutation.IsUsable(IPAddress.Parse("127.255.255.255")));
    }

    [Fact]
    public void FindNext_WhenTheCounterWasLost_PassesOverAddressesInUse()
    {
        var taken = Create(Key, new(7, 0)).FindNext()!;

        var table = new AddressTable(Key, new(7, 0), new Dictionary<string, IPAddress> { ["acme-db"] = taken });

        Assert.NotEqual(taken, table.FindNext());
    }

    [Fact]
    public void FindNext_WhenAllAreSpent_DoesNotBeginAgain() => Assert.Null(Create(Key, new(7, AddressPermutation.Size)).FindNext());

    [Fact]
    public void MemoryPlan_Of128MiB_HasRoomForAllTargets_AndTheConnectionsThatTheManualNames()
    {
        var plan = new MemoryPlan(Heap: 96 << 20, IsLimited: true);

        Assert.True(plan.Listeners >= AddressTable.MaxTargets);
        Assert.True(plan.Streams - (AddressTable.MaxTargets * MemoryPlan.ListenerBytes) >= 1_400 * MemoryPlan.StreamBytes);
    }

    internal static Random CreateRandom()
    {
        var seed = int.TryParse(Environment.GetEnvironmentVariable("PICO_TEST_SEED"), out var given) ? given : Random.Shared.Next();
        TestContext.Current.TestOutputHelper!.WriteLine($"PICO_TEST_SEED={seed}");
        return new Random(seed);
    }

    private static AddressTable Create(string key, AddressCounter counter) => new(key, counter, new Dictionary<string, IPAddress>());
}
