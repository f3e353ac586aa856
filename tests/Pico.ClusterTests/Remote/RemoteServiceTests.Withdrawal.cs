using static Pico.ClusterTests.Remote.RemoteScene;

namespace Pico.ClusterTests.Remote;

// Changes to a PicoCustomer that end only some of what is open.
public sealed partial class RemoteServiceTests
{
    [Fact]
    public async Task Sessions_EndWhenTheirEntryGoes_WhenItBecomesPrivate_AndWhenACustomerWithAJwtIsSuspended()
    {
        await scene.StartAsync();
        await Task.WhenAll(scene.InviteAsync("fewer"), scene.InviteAsync("byjwt"), scene.InviteAsync("hidden", "web/localhost:4000"));
        await PatchAsync("hidden", """{"op":"add","path":"/spec/endpoints/1/public","value":true}""");
        scene.StartInvited("fewer");
        scene.StartInvited("hidden");
        scene.StartAgent(await scene.MintAsync("byjwt-db"), $"byjwt-db/tcp://localhost:{scene.Customer.DatabasePort}");
        var (fewer, byJwt) = (await OpenSessionsAsync("fewer-db"), await OpenSessionsAsync("byjwt-db"));
        await using var untouched = await OpenSessionsAsync("hidden-db");
        await scene.UntilReachedAsync("hidden-web", 80, "http", "probe /");
        var servers = (await scene.BackendsAsync("hidden-web")).Select(backend => backend.Split(':')[0]).ToArray();
        var requests = servers.Select(server => $"curl -sN -H 'x-pico-endpoint: hidden-web' http://{server}:8000/endless & ");
        var responses = scene.Client.Start($"{string.Concat(requests)}wait; echo ended");
        await responses.WaitUntilAsync("a response runs at each server", () => responses.Log.Split("running").Length > servers.Length);

        await DisconnectAsync("fewer", () => PatchAsync("fewer", """{"op":"remove","path":"/spec/endpoints/0"}"""), fewer);
        await DisconnectAsync("hidden", () => PatchAsync("hidden", """{"op":"remove","path":"/spec/endpoints/1/public"}"""), responses);
        await DisconnectAsync("byjwt", () => PatchAsync("byjwt", """{"op":"add","path":"/spec/suspended","value":true}"""), byJwt);

        Assert.Equal("", untouched.Log);
        Assert.NotEqual(0, (await scene.Client.TryAsync("psql -h byjwt-db.pico -U postgres -c 'select 1'")).ExitCode);
        await scene.Kubectl.RunAsync("delete", "pcu", "fewer", "byjwt", "hidden", "--namespace", Home);

        Task PatchAsync(string name, string change) => scene.Kubectl.RunAsync("patch", "pcu", name, "--namespace", Home, "--type=json", $"--patch=[{change}]");
    }
}
