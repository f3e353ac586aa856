using System.Text;
using Pico.AgentCommands.Installing.Windows;
using Pico.Core.Net;

namespace Pico.Tests.AgentCommands.Installing.Windows;

/// <summary>The parts of the agent for Windows that need no Windows. WineTests of Pico.IntegrationTests run the program.</summary>
public sealed class WindowsRulesTests
{
    private const string Service = "S-1-5-80-1-2-3-4-5";
    private const string Users = "S-1-5-32-545";
    private const uint Everything = 0x1F01FF;

    [Fact]
    public void Account_OfAService_IsTheOneThatWindowsDerives() =>
        Assert.Equal("S-1-5-80-956008885-3418522649-1831038044-1853292631-2271478464", RightsRules.AccountOf("TrustedInstaller"));

    [Theory]
    [InlineData(RightsRules.Administrators, Service, 0x1200A9u, null)]
    [InlineData(RightsRules.LocalSystem, RightsRules.LocalSystem, Everything, null)]
    [InlineData(RightsRules.Administrators, Users, 0x1u, Users)] // read
    [InlineData(RightsRules.Administrators, Users, 0x40000u, Users)] // change the rights
    [InlineData(RightsRules.Administrators, "S-1-5-80-9-9-9-9-9", 0x1200A9u, "S-1-5-80-9-9-9-9-9")] // another vendor's agent
    [InlineData(RightsRules.Administrators, Service, 0x1200ABu, Service)] // write
    [InlineData(RightsRules.Administrators, Service, 0x10000000u, Service)] // GENERIC_ALL
    [InlineData(Users, Service, 0x1200A9u, Users)]
    [InlineData(Service, Service, 0x1200A9u, Service)]
    public void Rights_BeyondTheAdministratorsAndAServiceThatReads_AreFound(string owner, string account, uint mask, string? stranger) =>
        Assert.Equal(stranger, RightsRules.FindStranger(owner, [new(RightsRules.Administrators, Everything), new(account, mask)], Service));

    [Theory]
    [InlineData(true, new[] { Users }, true)] // created with mkdir
    [InlineData(true, new[] { Users, Service }, true)]
    [InlineData(false, new string[0], true)] // restricted to administrators, as the guide does
    [InlineData(false, new[] { Service }, false)] // installed
    [InlineData(false, new[] { Service, Users }, false)] // logs that a collector may read
    public void Folder_GetsTheAcl_IfItInherits_OrExcludesTheService(bool inherits, string[] readers, bool expected)
    {
        Grant[] grants = [new(RightsRules.Administrators, Everything), .. readers.Select(reader => new Grant(reader, 0x1200A9))];

        Assert.Equal(expected, RightsRules.NeedsAcl(inherits, grants, Service));
    }

    [Theory]
    [InlineData("proxy:3128", "", "wss://a.example.com", "proxy:3128")]
    [InlineData("http=one:80;https=two:81", "", "wss://a.example.com", "two:81")]
    [InlineData("http=one:80;https=two:81", "", "ws://a.example.com", "one:80")]
    [InlineData("http=one:80 socks=two:1080", "", "wss://a.example.com", null)]
    [InlineData("proxy:3128", "<local>;*.EXAMPLE.com", "wss://a.example.com", null)]
    [InlineData("proxy:3128", "<local>;*.example.com", "wss://a.example.com.evil.test", "proxy:3128")]
    [InlineData("proxy:3128", "<local>", "wss://pico", null)]
    [InlineData("proxy:3128", "<local>", "wss://[fd00::1]", "proxy:3128")]
    [InlineData("proxy:3128", "10.*", "wss://10.1.2.3:8001", null)]
    [InlineData("proxy:3128", "https://a.example.com", "wss://a.example.com", null)]
    [InlineData("proxy:3128", "a.example.com:8443", "wss://a.example.com", "proxy:3128")]
    public void SystemProxy_IsChosenByScheme_UnlessTheTargetBypassesIt(string servers, string bypass, string target, string? proxy) =>
        Assert.Equal(proxy, new SystemProxy(servers, bypass).For(new(target)));

    [Fact]
    public void Log_OverSeveralStarts_KeepsItsNewestLinesWholeAndInOrder_WithinItsBound()
    {
        using var folder = new TempFolder();
        var lines = Enumerable.Range(100, 100).Select(number => $"line {number}").ToArray();
        foreach (var start in lines.Chunk(7))
        {
            using var log = new LogFiles(folder.Path, "agent", maxLength: 40, maxFiles: 3);
            foreach (var line in start)
                log.Write(Encoding.ASCII.GetBytes(line + "\n"));
        }

        var files = Directory.GetFiles(folder.Path).Order(StringComparer.Ordinal).ToArray();
        Assert.Equal(["agent-000023.log", "agent-000024.log", "agent-000025.log"], files.Select(Path.GetFileName));
        Assert.Equal(lines[^12..], files.SelectMany(File.ReadLines));
        Assert.Equal(string.Join('\n', lines[^4..]), LogFiles.ReadLastLines(folder.Path, "agent"));
    }
}
