using Microsoft.AspNetCore.Builder;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Cli;

/// <summary>The program reads kubeconfig files in the forms that clusters' tools write.</summary>
public sealed class KubeConfigTests
{
    // It expires in 2100.
    private const string IdToken = "e30.eyJleHAiOjQxMDI0NDQ4MDB9.c2ln";

    [Theory]
    [InlineData("{token: plain}", "Bearer plain")]
    [InlineData("{tokenFile: token}", "Bearer of-the-file")]
    [InlineData("{username: me, password: '1234'}", "Basic bWU6MTIzNA==")]
    [InlineData("{exec: {apiVersion: client.authentication.k8s.io/v1, command: ./plugin, args: [eks], env: [{name: PROFILE, value: prod}]}}", "Bearer eks-prod")]
    [InlineData("{exec: {apiVersion: client.authentication.k8s.io/v1, command: ./plugin, args: null, env: null, provideClusterInfo: true}}", "Bearer -")]
    [InlineData("{auth-provider: {name: oidc, config: {client-id: a, idp-issuer-url: 'http://127.0.0.1:1', refresh-token: r, id-token: " + IdToken + "}}}", "Bearer " + IdToken)]
    public async Task User_InTheSecondFileOfKubeconfig_IsShownToTheApiServer(string user, string expected)
    {
        var shown = new TaskCompletionSource<string>();
        await using var api = await WebService.StartAsync(app => app.Run(context =>
        {
            shown.TrySetResult($"{context.Request.Headers.Authorization}");
            return Task.CompletedTask;
        }));
        using var folder = new TempFolder();
        folder.Write("token", "of-the-file\n");
        var plugin = folder.Write("plugin", """
            #!/bin/sh
            echo "$KUBERNETES_EXEC_INFO" | grep -q client.authentication.k8s.io/v1 || exit 1
            echo '{"kind":"ExecCredential","status":{"expirationTimestamp":"2100-01-01T00:00:00Z","token":"'"$1-$PROFILE"'"}}'
            """);
        (await Command.RunAsync(new("chmod", "coreutils"), "+x", plugin)).Succeeded();
        var files = $"{folder.Write("first", Config(api.Port))}:{folder.File("missing")}:{folder.Write("second", $"current-context: other\nusers: [{{name: me, user: {user}}}]")}";

        await using var pico = PicoProgram.Start("cleanup", Surroundings.Here with { Environment = new Dictionary<string, string> { ["KUBECONFIG"] = files } }, []);

        await Eventually.TrueAsync("it asks", TimeSpan.FromSeconds(60), () => shown.Task.IsCompleted || pico.HasExited);
        Assert.True(shown.Task.IsCompleted, pico.Log);
        Assert.Equal(expected, await shown.Task);
    }

    [Theory]
    [InlineData("users: []", "has no user 'me'")]
    [InlineData("users: 'open", "config, line ")]
    [InlineData("users: [{name: me, user: {client-key: gone.key}}]", "gone.key")]
    [InlineData("users: [{name: me, user: {exec: {command: 'false'}}}]", "the credential plugin false failed: exit code 1")]
    [InlineData("users: [{name: me, user: {auth-provider: {name: gcp}}}]", "credential plugin (exec)")]
    public async Task WrongFile_IsRefusedWithItsFault(string users, string expected)
    {
        using var folder = new TempFolder();

        var result = await PicoProgram.RunAsync("cleanup", "--kube-config", folder.Write("config", Config(Ports.Free()) + users));

        Assert.Equal(2, result.ExitCode);
        Assert.Contains(expected, result.Error, StringComparison.Ordinal);
        Assert.DoesNotContain("Exception", result.Error, StringComparison.Ordinal);
    }

    private static string Config(int port) => $$$"""
        current-context: test
        preferences: {}
        contexts: [{name: test, context: {cluster: test, user: me, namespace: pico}}]
        clusters:
          - name: test
            cluster:
              server: http://0.0.0.0:{{{port}}}
              extensions: [{name: cluster_info, extension: {provider: minikube.sigs.k8s.io}}]

        """;
}
