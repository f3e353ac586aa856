using System.Runtime.Versioning;
using Pico.Agent.Endpoints;
using Pico.Agent.Net;
using Pico.AgentCommands;
using Pico.AgentCommands.Installing;
using Pico.AgentCommands.Installing.Systemd;

namespace Pico.Tests.AgentCommands.Installing.Systemd;

/// <summary>The parts of <c>install</c> that need no service manager. ServiceTests of Pico.IntegrationTests run the command.</summary>
[SupportedOSPlatform("linux")]
public sealed class ServiceFilesTests
{
    [Theory]
    [InlineData("/home/ann/Acme.yaml", "pico-agent@acme")]
    [InlineData("acme-2.yml", "pico-agent@acme-2")]
    [InlineData("acme (1).yaml", null)]
    [InlineData("a%b.yaml", null)]
    [InlineData("...yaml", null)]
    public void Service_IsNamedAfterTheFile_IfThatIsAPlainName(string file, string? service) => Assert.Equal(service, InstalledAgent.OfFile(file)?.Service);

    [Fact]
    public void Secret_ThatIsMadeForOneServer_IsNotThatOfAnother()
    {
        var (agent, first, second) = (InstalledAgent.Named("acme"), new Uri("wss://a.example.com"), new Uri("wss://b.example.com"));

        Assert.Distinct(
            [agent.SecretFor([first]), agent.SecretFor([second]), agent.SecretFor([first, second]), agent.SecretFor([new("ws://a.example.com:443")])]);
        Assert.Equal(agent.SecretFor([first, second]), agent.SecretFor([second, first]));
    }

    [Fact]
    public void Unit_HandsOverSecretsAsCredentials_AndHoldsNone()
    {
        var settings = new AgentSettings { Agent = { Token = "s3cret", GracePeriod = TimeSpan.FromMinutes(5), ServerTls = new() { KeyFile = "/etc/me.key" } } };

        var unit = ServiceUnit.Write(new("acme"), settings, new(252, HasLogLimitPerService: true));

        Assert.Contains(
            """
            --config ${CREDENTIALS_DIRECTORY}/config --server-tls.key-file ${CREDENTIALS_DIRECTORY}/server-tls.key-file
            LoadCredential=config:/etc/pico-agent/acme.yaml
            LoadCredential=server-tls.key-file:/etc/me.key
            """,
            unit,
            StringComparison.Ordinal);
        Assert.Contains("\nTimeoutStopSec=330\n", unit, StringComparison.Ordinal);
        Assert.DoesNotContain("s3cret", unit, StringComparison.Ordinal);
        Assert.NotEqual(User(unit), User(ServiceUnit.Write(new("globex"), settings, new(252, HasLogLimitPerService: true))));

        static string User(string text) => text.Split('\n').Single(line => line.StartsWith("User=", StringComparison.Ordinal));
    }

    [Fact]
    public void Files_ThatTheServiceCouldNotUse_AreAllNamed()
    {
        var settings = new AgentSettings
        {
            EndpointsFile = "/etc/../home/ann/endpoints.yaml",
            Agent = { ConnectionLog = "/var/log/pico.log", TokenFile = "/etc/100%\nUser=root", ServerTls = new() { CaFile = "ca.pem" } },
        };

        Assert.Collection(
            ServiceFiles.FindProblems(settings),
            problem => Assert.StartsWith("connection-log: the service cannot write files", problem, StringComparison.Ordinal),
            problem => Assert.Contains("has special characters", problem, StringComparison.Ordinal),
            problem => Assert.StartsWith("server-tls.ca-file: ca.pem is a relative path", problem, StringComparison.Ordinal),
            problem => Assert.Contains("a directory that the service cannot see", problem, StringComparison.Ordinal));
        Assert.Empty(ServiceFiles.FindProblems(new() { Agent = { ConnectionLog = "stdout" }, EndpointsFile = "/etc/pico-agent/more.yaml" }));
    }

    [Theory]
    [InlineData(252, "\nLoadCredential=NAME:/etc/erp.key\nSetCredential=NAME:missing\n")]
    [InlineData(239, " /etc/erp.key /run/pico-agent@acme/credentials/NAME\nEnvironment=CREDENTIALS_DIRECTORY=/run/pico-agent@acme/credentials\n")]
    public void Unit_HandsOverTheClientKeyOfAnEndpoint_AlsoFromAnEndpointsFile(int systemd, string lines)
    {
        using var folder = new TempFolder();
        var file = folder.Write("endpoints.yaml", "endpoints:\n- erp/https://erp.corp?client-certificate=/etc/erp.pem&client-key=/etc/erp.key");

        var unit = ServiceUnit.Write(new("acme"), new() { EndpointsFile = file }, new(systemd, HasLogLimitPerService: true));

        Assert.Contains(lines.Replace("NAME", ClientCertificate.NameOfCopy("/etc/erp.key"), StringComparison.Ordinal), unit, StringComparison.Ordinal);
    }

    [Fact]
    public void ClientFiles_ThatCannotStandInAUnit_AreNamed()
    {
        var endpoints = EndpointSpecParser.Parse(["erp/https://erp.corp?client-certificate=erp.pem&client-key=/etc/a%0AUser=root"], []);

        Assert.Collection(
            ServiceFiles.FindProblems(new() { Agent = { Endpoints = endpoints } }),
            problem => Assert.StartsWith("client-certificate of erp: erp.pem is a relative path", problem, StringComparison.Ordinal),
            problem => Assert.Contains("has special characters", problem, StringComparison.Ordinal));
    }

    [Fact]
    public void Changes_ThatAreUndone_LeaveTheFilesAsTheyWere()
    {
        using var folder = new TempFolder();
        var old = folder.Write("old", "before");
        File.SetUnixFileMode(old, FileChanges.Public);
        var changes = new FileChanges();

        changes.Write(old, "after"u8.ToArray(), FileChanges.Private);
        changes.Write(folder.File("new"), "after"u8.ToArray(), FileChanges.Executable);
        Assert.Equal(("after", FileChanges.Private), (File.ReadAllText(old), File.GetUnixFileMode(old)));
        changes.Undo();

        Assert.Equal(("before", FileChanges.Public), (File.ReadAllText(old), File.GetUnixFileMode(old)));
        Assert.Equal([old], Directory.GetFiles(folder.Path));
    }
}
