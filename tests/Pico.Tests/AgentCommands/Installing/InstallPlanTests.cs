using System.Text;
using Pico.AgentCommands;
using Pico.AgentCommands.Checking;
using Pico.AgentCommands.Installing;
using Pico.AgentCommands.Installing.Systemd;
using Pico.Configuration.Commands;
using Pico.Core;
using Pico.Core.Customers;
using Pico.Core.Files;
using Pico.Tests.Fixtures.Agent;

namespace Pico.Tests.AgentCommands.Installing;

/// <summary>What <c>install</c> says that it will change, and when it asks.</summary>
public sealed class InstallPlanTests : IDisposable
{
    private const string Server = "server: wss://vendor.test\n";
    private const string Plain = $"{Server}connection-log: stdout\nendpoints: [acme-db/tcp://db:5432]\n";

    private readonly TempFolder _installed = new();
    private readonly TempFolder _home = new();

    public void Dispose()
    {
        _installed.Dispose();
        _home.Dispose();
    }

    [Fact]
    public async Task FirstInstall_OfAPlainInvitation_ShowsAllThatItPermits_AndAsksNothing()
    {
        var globex = new AgentInAFolder(_installed, "globex").With("server: wss://other.test\ntoken: theirs\nendpoints: [globex-db/1]");
        var plan = await PlanAsync(
            $"""
            {Server}token: ours
            http-proxy: http://ann:s3cret@proxy.corp:3128
            log.level: none
            endpoints: ['acme-web/https://10.0.0.5?server-name=wiki.corp&until=2099-01-01T00:00Z', 'acme-net/proxy://?allow=*.corp:22']
            """,
            globex);

        Assert.Equal(
            (true, """
            pico-agent@acme will let wss://vendor.test reach:
              acme-web: https://10.0.0.5:443 until 2099-01-01T00:00:00Z, server-name wiki.corp
              acme-net: proxy:// to *.corp:22
            Other settings:
              connection-log (none), so connections are not logged
              http-proxy http://proxy.corp:3128
              log.level none
            """),
            await ConfirmAsync(plan));
    }

    [Fact]
    public async Task FirstInstall_WhoseServiceIsDown_DoesNotOutweighTheCheck()
    {
        var report = new CheckReport(TextWriter.Null);
        report.Fail(CheckStep.Service, "refused", "start it");

        Assert.False((await PlanAsync(Plain)).Outweighs(report));
    }

    [Fact]
    public async Task Install_WithoutATerminal_WidensAccessOnlyIfItIsToldTo()
    {
        var wider = await PlanAsync($"{Plain}token-file: /root/login");

        Assert.False((await ConfirmAsync(wider, IfWider.Ask)).GoesOn);
        Assert.True((await ConfirmAsync(wider, IfWider.Install)).GoesOn);
        Assert.True((await ConfirmAsync(await PlanAsync($"{Plain}token: ours"), IfWider.Ask)).GoesOn);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task TokenFile_ThatIsNewlyNamed_IsRefused_WithWhereItWouldGo(bool isUpdate)
    {
        if (isUpdate)
            new AgentInAFolder(_installed).With($"{Plain}token: ours");

        var (goesOn, text) = await ConfirmAsync(await PlanAsync($"{Plain}token-file: /root/login"));

        Assert.False(goesOn);
        Assert.Contains("WIDENS   token-file: the content of /root/login is sent to wss://vendor.test", text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task CustomersOwnFilesAndProxy_WidenOnce_AndNotAtAnUpdateThatKeepsThem()
    {
        var (key, pem) = (_home.Write("me.key", ""), _home.Write("me.pem", ""));
        var config = $"{Plain}token-file: /etc/ours\nhttp-proxy: http://proxy.corp:3128\n"
            + $"server-tls: {{ca-file: {pem}, certificate-file: {pem}, key-file: {key}}}\n";

        Assert.Equal(["server-tls.certificate-file", "server-tls.key-file", "token-file"], PlacesIn(await PlanAsync(config)));
        new AgentInAFolder(_installed).With(config);
        Assert.Equal(["changes  connections 2 → 3"], (await PlanAsync($"{config}connections: 3")).Changes.Select(change => $"{change}"));
    }

    [Theory]
    [InlineData("server: wss://vendor.test,wss://other.test", true)]
    [InlineData("server: ws://vendor.test:443", true)]
    [InlineData($"{Server}server-tls.server-name: other.test", true)]
    [InlineData($"{Server}http-proxy: http://other.test\nserver-tls.insecure: true", true)]
    [InlineData($"{Server}http-proxy: http://other.test\nserver-tls.ca-file: /other.pem", true)]
    [InlineData($"{Server}http-proxy: http://proxy.corp", false)]
    [InlineData($"{Server}server-tls.ca-file: /next-root.pem", false)]
    public async Task TokenFile_ThatIsInUse_IsNewAccess_IfItMayReachSomebodyElse(string way, bool isNew)
    {
        const string Rest = "\nendpoints: a/1\ntoken-file: /etc/ours";
        new AgentInAFolder(_installed).With(Server + Rest);

        Assert.Equal(isNew, PlacesIn(await PlanAsync(way + Rest)).Contains("token-file"));
    }

    [Theory]
    [InlineData("", false)]
    [InlineData("token-file: MADE", false)]
    [InlineData("http-proxy: http://other.test\nserver-tls.insecure: true", true)]
    public async Task Secret_ThatInstallHasMade_IsKnown_OnlyOnTheWayToItsServer(string lines, bool isNew)
    {
        var made = new AgentInAFolder(_installed).SecretFor([new("wss://vendor.test")]);
        await File.WriteAllTextAsync(made, CustomerSecret.Create());

        Assert.Equal(isNew, (await PlanAsync(Plain + lines.Replace("MADE", made, StringComparison.Ordinal))).Widens);
    }

    [Theory]
    [InlineData("is the customer's", false)]
    [InlineData("is missing", true)]
    [InlineData("is a link", true)]
    [InlineData("is another program's", true)]
    [InlineData("is named by way of ..", true)]
    [InlineData("is another agent's file", true)]
    [InlineData("has another agent's secret", true)]
    public async Task Secret_BesideTheFile_IsKnown_OnlyIfItIsTheCustomersOwn(string how, bool isNew)
    {
        var (secret, path) = (CustomerSecret.Create(), _home.File("acme.secret"));
        if (how == "is a link")
            File.CreateSymbolicLink(path, _installed.Write("elsewhere", secret));
        else if (how != "is missing")
            _home.Write("acme.secret", how == "is another program's" ? "hunter2" : secret);
        var theirs = how == "is another agent's file" ? $"token-file: {path}" : how == "has another agent's secret" ? $"token: {secret}" : "";
        var globex = new AgentInAFolder(_installed, "globex").With($"server: wss://other.test\nendpoints: globex-db/1\n{theirs}");

        var plan = await PlanAsync($"{Plain}token-file: {(how == "is named by way of .." ? _home.File("link/../acme.secret") : path)}", globex);

        Assert.Equal((isNew, isNew), (plan.Widens, PlacesIn(plan).Contains("token-file")));
    }

    [Theory]
    [InlineData("server: wss://alias.test\ntoken: ours\nendpoints: other/1", "has the same secret")]
    [InlineData("server: wss://VENDOR.test./path\nendpoints: other/1", "has the same server")]
    [InlineData("server: wss://alias.test\nendpoints: acme-db/tcp://db:5432", "also serves acme-db")]
    public async Task File_UnderANewName_IsComparedWithTheAgentOfTheSameVendor(string config, string bond)
    {
        var first = new AgentInAFolder(_installed).With($"{Server}token: ours\nmax-bandwidth: 1Mbit/s\nendpoints: acme-db/tcp://db:5432");

        var (goesOn, text) = await ConfirmAsync(await new AgentInAFolder(_installed, "acme-new").PlanAsync(_home.Write("acme-new.yaml", config), first));

        Assert.False(goesOn);
        Assert.Contains($"WIDENS   a second agent will start alongside pico-agent@acme, which {bond}", text, StringComparison.Ordinal);
        Assert.Contains("WIDENS   compared with pico-agent@acme, max-bandwidth 1Mbit/s → (none)", text, StringComparison.Ordinal);
        Assert.DoesNotContain("narrows", text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Question_AboutALoopbackAddress_SaysWhatThatMeans()
    {
        new AgentInAFolder(_installed).With(Plain);

        var (_, text) = await ConfirmAsync(await PlanAsync(Plain.Replace("db:", "localhost:", StringComparison.Ordinal)));

        Assert.Contains("note     acme-db: the service at localhost:5432 will treat the vendor as a local user", text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("", "client-certificate of erp", "client-key of erp")]
    [InlineData("/etc/erp.pem /etc/old.key", "client-key of erp")]
    [InlineData("/etc/erp.pem /etc/erp.key")]
    public async Task Key_OfAnEndpointsFile_WidensAccessIfTheServiceLacksIt_AlthoughTheConfigurationIsTheSame(string handedOver, params string[] added)
    {
        var endpoints = _home.Write("endpoints.yaml", "endpoints:\n- erp/https://erp.corp?client-certificate=/etc/erp.pem&client-key=/etc/erp.key");
        var agent = new AgentInAFolder(_installed) { HandedOver = handedOver.Split(' ') }.With($"endpoints-file: '{endpoints}'");

        var plan = await agent.PlanAsync(agent.Config);

        Assert.Equal(added, PlacesIn(plan));
        Assert.Equal(added.Length, plan.Changes.Count);
    }

    [Theory]
    [InlineData(239)]
    [InlineData(252)]
    public void Unit_TellsWhichFilesItHandsOver(int systemd)
    {
        var unit = ServiceUnit.Write(new("acme"), new AgentSettings { Agent = { TokenFile = "/etc/token" } }, new(systemd, HasLogLimitPerService: true));

        Assert.True(ServiceUnit.HandsOver(unit, "/etc/token"));
        Assert.All(["/etc/toke", "/token", "/etc/token2"], path => Assert.False(ServiceUnit.HandsOver(unit, path)));
    }

    [Theory]
    [InlineData("token: old\nname: ours", true)]
    [InlineData("token: old\nname: old", false)]
    [InlineData("token: \"\\x6Fld\"", false)]
    public void NewSecret_ThatWouldChangeMoreOrLessThanTheToken_IsRefused(string lines, bool isTaken)
    {
        var agent = new AgentInAFolder(_installed).With(Plain + lines);

        Assert.Equal(isTaken, NewSecret.FindProblem(CustomerSecret.Create(), AgentConfig.InForce(agent).Settings, File.ReadAllBytes(agent.Config)) is null);
    }

    [Theory]
    [InlineData("acme.yaml", "endpoints: [mine/1]", true)]
    [InlineData("acme.yaml", Plain, false)]
    [InlineData("acme.previous", Plain, true)]
    [InlineData("program", "a script", true)]
    [InlineData("program", "the agent", false)]
    public void File_ThatAFirstInstallWouldReplace_IsInTheWay(string name, string content, bool isInTheWay)
    {
        var path = _installed.Write(name, content);

        var found = FileChanges.FindInTheWay(
            new AgentInAFolder(_installed), Encoding.UTF8.GetBytes(Plain), _installed.File("program"), _home.Write("pico-agent", "the agent"));

        Assert.Equal(isInTheWay ? path : null, found);
    }

    [Fact]
    public void Draft_BesideAFileThatIsWritten_Stays()
    {
        var draft = _installed.Write("acme.yaml.new", "mine");

        new FileChanges().Write(_installed.File("acme.yaml"), [], FileChanges.Private);

        Assert.Equal("mine", File.ReadAllText(draft));
    }

    [Theory]
    [InlineData(@"\\vendor\share\ca.pem", true)]
    [InlineData("//vendor/share/ca.pem", true)]
    [InlineData(@"\\?\UNC\vendor\share", true)]
    [InlineData(@"\??\UNC\vendor\share", true)]
    [InlineData(@"C:\ProgramData\ca.pem", false)]
    [InlineData(@"\ca.pem", false)]
    public void Path_ThatMayLeadWindowsToAnotherMachine_IsKnownByItsForm(string path, bool expected) => Assert.Equal(expected, UncPath.HasForm(path));

    private static string[] PlacesIn(InstallPlan plan) =>
        [.. plan.Changes.Where(change => change.Effect == Effect.Widens).Select(change => change.Text.Split(':')[0])];

    private Task<InstallPlan> PlanAsync(string config, params InstalledAgent[] others) =>
        new AgentInAFolder(_installed).PlanAsync(_home.Write("acme.yaml", config), others);

    private async Task<(bool GoesOn, string Text)> ConfirmAsync(InstallPlan plan, IfWider ifWider = IfWider.Refuse)
    {
        using var output = new StringWriter();
        var goesOn = await plan.ConfirmAsync(new AgentInAFolder(_installed), ifWider, new VerbContext("install", output, output, [], [], default));
        return (goesOn, output.ToString().TrimEnd());
    }
}
