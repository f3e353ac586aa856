using System.Net.WebSockets;
using System.Text.RegularExpressions;
using Pico.Configuration.Loading;
using Pico.Tests.Fixtures.Cli;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel.Protocol;

namespace Pico.Tests.Compatibility;

/// <summary>The keys, tokens, customers files and revocation lists that the releases have written admit and refuse the same today.</summary>
public sealed class StoredCredentialsTests
{
    public static MatrixTheoryData<int, bool> Keys { get; } = new(StoredData.FormatsFrom(1), [false, true]);

    public static TheoryData<int> WithCustomers { get; } = [.. StoredData.FormatsFrom(3)];

    public static TheoryData<int> WithShortTokens { get; } = [.. StoredData.FormatsFrom(4)];

    [Theory(Timeout = 180_000)]
    [MemberData(nameof(Keys))]
    public async Task PublicKey_AdmitsTheStoredToken_AndANewOneOfTheStoredKey_ForTheirEndpointsOnly(int format, bool isJwks)
    {
        await using var server = await TestServer.StartAsync(options =>
        {
            if (isJwks)
                options.Upstream.Auth.JwksFile = StoredData.PathOf(format, "pico.jwks");
            else
                options.Upstream.Auth.PublicKey = StoredData.Read(format, "pico.pub");
        });
        var minted = await CommandLine.RunAsync("token", "mint", "--key", StoredData.PathOf(format, "pico.key"), "--endpoints", "shop-*");
        Assert.True(minted.ExitCode == 0, minted.Error);

        foreach (var token in (string[])[StoredData.Read(format, "agent.token"), minted.Out])
        {
            await using var agent = await TestAgent.ConnectAsync(server, token: token.Trim());
            Assert.Null(await agent.RegisterAsync("shop-db"));
            Assert.NotNull(await agent.RegisterAsync("bank-db"));
        }
    }

    [Theory(Timeout = 180_000)]
    [MemberData(nameof(WithCustomers))]
    public async Task CustomersFile_AdmitsEachInvitation_ForItsOwnEndpoints_UntilTheStoredListRevokesIt(int format)
    {
        using var folder = new TempFolder();
        var records = folder.Write("customers.yaml", StoredData.Read(format, "acme-record.yaml") + StoredData.Read(format, "globex-record.yaml"));
        Assert.Equal(0, (await CommandLine.RunAsync("check-customers", records)).ExitCode);

        await using (var server = await StartAsync(revoked: ""))
        {
            await using var acme = await ConnectAsync(server, "acme");
            Assert.Null(await acme.RegisterAsync("acme-web", EndpointProtocol.Http));
            Assert.Null(await acme.RegisterAsync("acme-net"));
            Assert.NotNull(await acme.RegisterAsync("globex-web", EndpointProtocol.Http));
        }

        await using var revoking = await StartAsync(StoredData.Read(format, "revoked.txt"));
        await Assert.ThrowsAsync<WebSocketException>(() => ConnectAsync(revoking, "acme"));
        await using var globex = await ConnectAsync(revoking, "globex");
        Assert.Null(await globex.RegisterAsync("globex-web", EndpointProtocol.Http));

        Task<TestServer> StartAsync(string revoked) => TestServer.StartAsync(options =>
        {
            var auth = options.Upstream.Auth;
            (auth.CustomersFile, auth.ReadDocuments, auth.RevokedFile) = (records, YamlDocuments.Read, folder.Write("revoked.txt", revoked));
        });

        Task<TestAgent> ConnectAsync(TestServer server, string customer) =>
            TestAgent.ConnectAsync(server, token: Regex.Match(StoredData.Read(format, $"{customer}.yaml"), "pico_secret_[0-9a-f]{64}").Value);
    }

    [Theory(Timeout = 180_000)]
    [MemberData(nameof(WithShortTokens))]
    public async Task ShortToken_OpensOnlyItsEndpoint(int format)
    {
        await using var scene = await ClientProxyScene.StartAsync(options => options.Proxy.Auth.PublicKey = StoredData.Read(format, "pico.pub"));
        await scene.AddCustomerAsync("acme");
        await scene.AddCustomerAsync("globex");
        var token = StoredData.Read(format, "door.token").Trim();

        Assert.Equal(ClientProxyCaller.Open, await scene.AskAsync(ClientProxyCaller.Socks, "acme-net", token));
        Assert.Equal(ClientProxyCaller.LoginRefused, await scene.AskAsync(ClientProxyCaller.Socks, "globex-net", token));
    }

    [Theory]
    [MemberData(nameof(WithShortTokens))]
    public async Task ShortToken_KeepsItsCutOff(int format)
    {
        var token = StoredData.Read(format, "cut-off.token").Trim();

        var (_, report, _) = await CommandLine.RunAsync("token", "inspect", token);

        Assert.Matches(@"\npermits +acme-net\n", report);
        Assert.Contains("open connections are closed when the token expires", report, StringComparison.Ordinal);
    }
}
