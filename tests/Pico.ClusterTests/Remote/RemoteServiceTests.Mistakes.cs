using System.Text.RegularExpressions;
using Pico.ClusterTests.Fixtures;
using static Pico.ClusterTests.Remote.RemoteScene;

namespace Pico.ClusterTests.Remote;

// What the operator sees of the mistakes at a customer's end.
public sealed partial class RemoteServiceTests
{
    [Fact]
    public async Task Mistakes_InACustomersFile_ShowInDescribe_WithoutTheSecret()
    {
        await scene.StartAsync();
        (string Name, string Right, string Wrong, string Reason, string Shown)[] mistakes =
        [
            ("mistyped", "mistyped-db", "mistyped-bd", "NotRegistered", @"Last Refusal:[\s\S]*mistyped-bd[\s\S]*Warning +Refused"),
            ("notcp", "tcp://", "", "NotRegistered", @"Last Refusal:[\s\S]*tcp://[\s\S]*Warning +Refused"),
            ("wrongport", "localhost:5432", $"localhost:{Ports.Free()}", "ServiceUnreachable", @"Warning +ServiceUnreachable .*cannot connect"),
            // No server can tell whose agent this is.
            ("stranger", "pico_secret_", "pico_secret_0", "NotConnected", "pico-agent check"),
        ];

        await Task.WhenAll(mistakes.Select(async mistake =>
        {
            await scene.InviteAsync(mistake.Name);
            await using var agent = scene.StartInvited(mistake.Name, file => file.Replace(mistake.Right, mistake.Wrong, StringComparison.Ordinal));
            await scene.UntilCustomerAsync(mistake.Name, mistake.Reason);
            await UntilShownAsync(Page.Command("kubectl describe", mistake.Name), mistake.Shown);
            Report($"{mistake.Name}: {Regex.Match(await scene.ShellAsync(Page.Command("kubectl describe", mistake.Name)), @"Events:[\s\S]*")}");
        }));

        var everything = await scene.ShellAsync(
            $"kubectl get pcu,pep,events --namespace {Home} --output yaml; kubectl logs --namespace {Home} --selector pico.dev/component --tail=-1");
        Assert.DoesNotMatch("pico_secret_[0-9a-f]", everything);
    }

    [Fact]
    public async Task Secret_ThatHasExpired_AndAJwtForAPrefix_ShowAsTheLastRefusal()
    {
        await scene.StartAsync();
        await scene.InviteAsync("expired");
        await scene.Kubectl.RunAsync(
            "patch", "pcu/expired", "--namespace", Home, "--type=json", "--patch",
            """[{"op": "add", "path": "/spec/credentials/0/expires", "value": "2020-01-01T00:00:00Z"}]""");
        await scene.Kubectl.ApplyAsync(Home, Manifests.RemoteEndpoint("prefix-db", "TCP", 5432));
        await scene.UntilCustomerAsync("expired", "NoCredential");
        await UntilTableShowsAsync("prefix-db", "NotConnected");

        await using var withSecret = scene.StartInvited("expired");
        await using var withToken = scene.StartAgent(await scene.MintAsync("prefix-*"), $"prefix-db/tcp://localhost:{scene.Customer.DatabasePort}");

        await UntilShownAsync(Page.Command("kubectl describe", "expired"), @"Warning +Refused .*expired");
        await UntilShownAsync($"kubectl describe pep prefix-db --namespace {Home}", "a server refused the agent from .*exact ID");
    }
}
