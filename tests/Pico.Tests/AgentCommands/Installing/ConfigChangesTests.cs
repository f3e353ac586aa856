using Pico.AgentCommands;
using Pico.AgentCommands.Installing;
using Pico.Configuration.Loading;

namespace Pico.Tests.AgentCommands.Installing;

/// <summary>What <c>install</c> says of a new file.</summary>
public sealed class ConfigChangesTests
{
    [Theory]
    [InlineData("a/1?until=2030-01-01T00:00Z", "a/1", "WIDENS   a: until 2030-01-01T00:00:00Z → (none)")]
    [InlineData("a/1", "a/1?until=2030-01-01T00:00Z", "narrows  a: until (none) → 2030-01-01T00:00:00Z")]
    [InlineData("a/1", "a/1,b/tcp://db:2", "WIDENS   b is new: tcp://db:2")]
    [InlineData("a/1,b/2", "a/1", "narrows  b is removed")]
    [InlineData("a/1", "a/2", "WIDENS   a: address http://localhost:1 → http://localhost:2")]
    [InlineData("a/tcp://db.corp:1", "a/tcp://db.c\u043Erp:1", "WIDENS   a: address tcp://db.corp:1 → tcp://db.xn--crp-sed:1")]
    [InlineData("a/proxy://?allow=db.corp:1", "a/proxy://?allow=*.corp:1", "WIDENS   a: allow gains *.corp:1")]
    [InlineData("a/proxy://?allow=10.2.0.0/16:1", "a/proxy://?allow=10.2.0.0/24:1", "narrows  a: allow loses 10.2.0.0/16:1")]
    [InlineData("a/proxy://?allow=db.shop:1", "a/proxy://?allow=db.shop.:1", "WIDENS   a: allow gains db.shop.:1\nnarrows  a: allow loses db.shop:1")]
    [InlineData("a/proxy://?allow=db.shop.:1", "a/proxy://?allow=db.shop:1", "WIDENS   a: allow gains db.shop:1\nnarrows  a: allow loses db.shop.:1")]
    [InlineData("a/proxy://?allow=*.shop:1", "a/proxy://?allow=db.shop.:1", "WIDENS   a: allow gains db.shop.:1\nnarrows  a: allow loses *.shop:1")]
    [InlineData("a/proxy://?allow=*.shop.:1", "a/proxy://?allow=db.shop.:1", "narrows  a: allow loses *.shop.:1")]
    [InlineData("a/tcp://db.shop:1", "a/tcp://db.shop.:1", "WIDENS   a: address tcp://db.shop:1 → tcp://db.shop.:1")]
    [InlineData("a/1\nserver: wss://pico.shop", "a/1\nserver: wss://pico.shop.", "WIDENS   server wss://pico.shop → wss://pico.shop.")]
    [InlineData("a/1?access=token", "a/1?access=10.0.0.0/8", "WIDENS   a: access token → 10.0.0.0/8")]
    [InlineData("a/1?access=10.0.0.0/8", "a/1?access=token+10.1.0.0/16", "narrows  a: access 10.0.0.0/8 → token+10.1.0.0/16")]
    [InlineData("a/1", "a/1?health=tcp", "changes  a: health (none) → tcp")]
    [InlineData("a/https://e?server-name=wiki", "a/https://e?server-name=payroll", "WIDENS   a: server-name wiki → payroll")]
    [InlineData("a/1", "a/1,b/https://e?host=payroll&insecure=true", "WIDENS   b is new: https://e:443, insecure true, host payroll")]
    [InlineData("a/22?until=1960-01-01T00:00Z", "a/22", "WIDENS   a expired at 1960-01-01T00:00:00Z, but will be served again: http://localhost:22")]
    [InlineData(
        "a/proxy://?allow=10.0.0.0/8:80\nbind-addr: ':80'", "a/proxy://?allow=10.0.0.0/8:80+10.0.0.5:80\nbind-addr: ':80'",
        "WIDENS   a: allow gains 10.0.0.5:80")]
    [InlineData("a/1\nhttp-proxy: http://ann:pw@corp:1", "a/1\nhttp-proxy: vendor:2", "WIDENS   http-proxy http://corp:1 → http://vendor:2")]
    [InlineData("a/1\nhttp-proxy: http://ann:pw@corp:1", "a/1\nhttp-proxy: http://bob:pw@corp:1", "WIDENS   http-proxy is replaced")]
    [InlineData("a/1\nconnection-log: stdout", "a/1", "WIDENS   connection-log stdout → (none)")]
    [InlineData("a/1\ngrace-period: 0s", "a/1", "WIDENS   grace-period 0 → 1m")]
    [InlineData("a/1\nmax-bandwidth: 10Mbit/s", "a/1", "WIDENS   max-bandwidth 10Mbit/s → (none)")]
    [InlineData("a/1\nmax-bandwidth: 10Mbit/s", "a/1\nmax-bandwidth: 2MB/s", "WIDENS   max-bandwidth 10Mbit/s → 16Mbit/s")]
    [InlineData("a/1\nmax-bandwidth: 10Mbit/s", "a/1\nmax-bandwidth: 1MB/s", "narrows  max-bandwidth 10Mbit/s → 8Mbit/s")]
    [InlineData("a/1", "a/1\nmax-bandwidth: 1Gbit/s", "narrows  max-bandwidth (none) → 1Gbit/s")]
    [InlineData("a/1\nmax-bandwidth: 8Mbit/s", "a/1\nmax-bandwidth: 1MB/s", "")]
    [InlineData("a/1\ntoken: one", "a/1\ntoken: two", "changes  token is replaced")]
    [InlineData("a/1,b/2", "b/localhost:2,a/1 # another order", "")]
    public void Change_IsNamedWithItsEffect(string before, string after, string expected) =>
        Assert.Equal(expected, string.Join('\n', ConfigChanges.Compare(Read(before), Read(after), DateTimeOffset.UnixEpoch)));

    private static AgentSettings Read(string endpoints)
    {
        using var folder = new TempFolder();
        var settings = OptionsFile.Read(AgentSettings.Definitions, folder.Write("acme.yaml", $"endpoints: {endpoints}\n"), out var problems);
        Assert.Empty(problems);
        return settings;
    }
}
