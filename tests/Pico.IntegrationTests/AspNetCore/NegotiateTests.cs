using System.Net;
using System.Runtime.InteropServices;
using System.Text;
using Microsoft.AspNetCore.Authentication.Negotiate;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Pico.AspNetCore;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.AspNetCore;

/// <summary><c>AddNegotiate()</c> with real NTLM logins, which the application keeps with their connection.</summary>
public sealed class NegotiateTests(SharedServer shared)
{
    private const string Password = "secret";

    // The system's NTLM module finds its users only by a variable of the process, which Environment.SetEnvironmentVariable does not reach.
    private static readonly Lazy<int> Users = new(() =>
    {
        var file = Path.Combine(AppContext.BaseDirectory, "ntlm-users");
        File.WriteAllText(file, $"CORP:alice:{Password}\nCORP:bob:{Password}\n");
        return SetVariable("NTLM_USER_FILE\0"u8.ToArray(), Encoding.UTF8.GetBytes(file + '\0'), overwrite: 1);
    });

    [Fact]
    public async Task Clients_ThatLogIn_KeepTheirLogin_AndNobodyElseGetsIt()
    {
        if (!File.Exists("/etc/gss/mech.d/mech.ntlmssp.conf"))
            throw Tool.Missing("NTLM for GSSAPI", "gss-ntlmssp");
        Assert.Equal(0, Users.Value);
        var server = await shared.StartedAsync();
        await using var app = new TunneledApp(server.Upstream);
        app.Builder.Services.AddAuthorization().AddAuthentication(NegotiateDefaults.AuthenticationScheme).AddNegotiate();
        await app.StartAsync(web =>
        {
            web.UseAuthentication().UseAuthorization();
            web.MapGet("/open", NameOf);
            web.MapGet("/closed", NameOf).RequireAuthorization();
        });
        await app.WaitForAsync(PicoStatus.Connected);
        using var stranger = app.Through(server);
        Assert.Equal("nobody", await stranger.GetStringAsync("/open"));

        using (HttpClient alice = LogIn("alice"), bob = LogIn("bob"))
        {
            Assert.Equal(@"CORP\alice", await alice.GetStringAsync("/closed"));
            Assert.Equal(@"CORP\bob", await bob.GetStringAsync("/closed"));
            // The open route sends no challenge, so these names come from the connections.
            Assert.Equal(@"CORP\alice", await alice.GetStringAsync("/open"));
            Assert.Equal(@"CORP\bob", await bob.GetStringAsync("/open"));
            await AssertStrangersAreNobodyAsync();
        }

        await AssertStrangersAreNobodyAsync();
        Assert.Empty(app.Errors);

        // Many at once take every stream that the node has kept.
        async Task AssertStrangersAreNobodyAsync()
        {
            var names = await Task.WhenAll(Enumerable.Range(0, 16).Select(_ => stranger.GetStringAsync("/open")));
            Assert.All(names, name => Assert.Equal("nobody", name));
            Assert.Equal(HttpStatusCode.Unauthorized, (await stranger.GetAsync("/closed")).StatusCode);
        }

        HttpClient LogIn(string user) => new(new SocketsHttpHandler { UseProxy = false, Credentials = new NetworkCredential(user, Password, "CORP") })
        {
            BaseAddress = server.Proxy,
            DefaultRequestHeaders = { { "x-pico-endpoint", app.Id } },
        };
    }

    private static string NameOf(HttpContext context) => context.User.Identity?.Name?.TrimEnd('\0') ?? "nobody";

    [DllImport("libc", EntryPoint = "setenv")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int SetVariable(byte[] name, byte[] value, int overwrite);
}
