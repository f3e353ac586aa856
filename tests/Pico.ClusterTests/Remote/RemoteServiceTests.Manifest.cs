using Pico.ClusterTests.Fixtures;
using Pico.Core.Customers;
using static Pico.ClusterTests.Remote.RemoteScene;

namespace Pico.ClusterTests.Remote;

// A customer that runs its agents in Kubernetes.
public sealed partial class RemoteServiceTests
{
    [Fact]
    public async Task Manifest_WithAWrongServerOrSecret_LeavesTheAgentsServing_AndThePrintedStepsRotateItsSecret()
    {
        await scene.StartAsync();
        await using var home = await TestNamespace.CreateAsync(scene.Release);
        var hooli = new CustomerCluster(scene, home, "hooli");
        // Pods reach the tests' database only through another customer's Service. That of acme admits only one namespace.
        await scene.ShellAsync(
            $"pico invite hooli db/tcp://globex-db.{Home}:5432 --server {scene.Upstream} --from '*' --for kubernetes --image {Images.Agent}"
                + " | kubectl apply --filename -");
        await hooli.ShellAsync($"kubectl label namespace {home.Name} pod-security.kubernetes.io/enforce=restricted");
        var (install, status) = (await hooli.CommandAsync("Install"), await hooli.CommandAsync("Status"));
        await hooli.ShellAsync(install);
        var agents = await AgentsAsync();

        await WithoutFailureAsync(["hooli-db"], async () =>
        {
            await hooli.ShellAsync(
                $"sed 's|{scene.Upstream}|ws://127.0.0.1:1|; s|token: pico_secret_.*|token: {CustomerSecret.Create()}|' hooli.yaml | kubectl apply -f -");
            // Longer than an agent without strict-readiness takes to call itself ready.
            var rollout = hooli.ShellAsync("kubectl rollout status deployment --timeout 45s 2>&1 || echo failed");
            await hooli.RefreshAsync();
            await Eventually.TrueAsync("status fails with the cause", Patience, async _ => await hooli.ShellAsync($"{status} || echo failed") is var said
                && said.Contains("not in any PicoCustomer", StringComparison.Ordinal) && said.Contains("failed", StringComparison.Ordinal));

            await RotateAsync();

            Assert.Matches("timed out.*\nfailed", await rollout);
            await hooli.ShellAsync("sed -i '/^# Delete this part/,/^---/d' hooli.yaml; ! grep pico_secret_ hooli.yaml");
            await hooli.ShellAsync(install);
        });

        Assert.Equal(agents, await AgentsAsync());
        await scene.Kubectl.RunAsync("delete", "pcu/hooli", "--cascade=foreground", "--namespace", Home);

        async Task RotateAsync()
        {
            await scene.ShellAsync(
                $"kubectl get pcu hooli -n {Home} -o yaml | pico invite hooli --record - --new-secret --for kubernetes 2>steps | kubectl apply -f -");
            var steps = CustomerCluster.CommandsOf(await scene.ShellAsync("cat steps"));
            await hooli.ShellAsync(string.Join('\n', steps[..^1]));
            await hooli.RefreshAsync();
            var oldHash = (string)(await scene.Kubectl.FindAsync(Home, "pcu/hooli"))!["spec"]!["credentials"]![0]!["sha256"]!;
            await UntilNoTunnelsAsync([CustomerSecret.Fingerprint(oldHash)], "tokenFingerprint");
            await scene.ShellAsync(Page.Command("kubectl patch pcu", "hooli"));
            await hooli.ShellAsync($"{steps[0]}\n{steps[^1]}");
        }

        async Task<string[]> AgentsAsync() =>
            [.. (await scene.Kubectl.ListAsync(home.Name, "pods")).Where(PicoRelease.IsReady).Select(NameOf).Order(StringComparer.Ordinal)];
    }
}
