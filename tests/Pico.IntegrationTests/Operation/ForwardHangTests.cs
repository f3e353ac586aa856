using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Operation;

/// <summary>
/// <c>forward</c> moves bytes on the thread that serves its sockets, so nothing else may wait there. A named pipe stands for whatever hangs.
/// </summary>
public sealed class ForwardHangTests : IAsyncDisposable
{
    // A resolver that hangs once the pipe is there.
    private const string Resolver = """
        #define _GNU_SOURCE
        #include <dlfcn.h>
        #include <fcntl.h>
        #include <netdb.h>
        #include <stdlib.h>
        #include <unistd.h>
        int getaddrinfo(const char *name, const char *service, const struct addrinfo *hints, struct addrinfo **found) {
            char byte;
            int pipe = open(getenv("RESOLVER_PIPE"), O_RDONLY);
            if (pipe >= 0 && read(pipe, &byte, 1) < 0)
                return EAI_SYSTEM;
            return ((typeof(&getaddrinfo))dlsym(RTLD_NEXT, "getaddrinfo"))(name, service, hints, found);
        }
        """;

    private readonly TempFolder _folder = new();
    private readonly RawService _echo = RawService.Start(async connection =>
    {
        var buffer = new byte[4096];
        while (await connection.ReadAsync(buffer) is > 0 and var count)
            await connection.SendAsync(buffer.AsMemory(0, count));
    });

    [Fact(Timeout = 300_000)]
    public async Task OpenConnection_WhileTheLogAndATokenACaFileOrTheResolverHang_GoesOn()
    {
        var authority = new TestAuthority("authority");
        var files = authority.Issue("pico.example.com").WriteTo(_folder);
        var resolver = _folder.File("resolver.so");
        (await Command.RunAsync(Tool.Compiler, "-shared", "-fPIC", "-o", resolver, _folder.Write("resolver.c", Resolver))).Succeeded();
        await using var server = await ServerProcess.StartAsync("--proxy.tls.certificate-file", files.Certificate, "--proxy.tls.key-file", files.Key);
        await using var agent = await AgentProcess.StartAsync(server.Upstream, $"db/tcp://127.0.0.1:{_echo.Port}");

        foreach (var hanging in new[] { "token", "ca", "resolver" })
        {
            var (token, ca) = (_folder.Write($"{hanging}/token", "first"), _folder.Write($"{hanging}/ca", await File.ReadAllTextAsync(authority.WriteTo(_folder))));
            var surroundings = new Surroundings
            {
                Programs = WithFullLog(_folder.File($"{hanging}/log")),
                Environment = new Dictionary<string, string>
                {
                    ["DOTNET_PROCESSOR_COUNT"] = "1",
                    ["LD_PRELOAD"] = resolver,
                    ["RESOLVER_PIPE"] = _folder.File($"{hanging}/resolver"),
                },
            };
            await using var forward = await ForwardProcess.StartAsync(
                new UriBuilder(server.Proxy) { Host = "localhost" }.Uri, "db", surroundings,
                "--token-file", token, "--server-tls.ca-file", ca, "--server-tls.server-name", "pico.example.com", "--log.level", "debug");
            var port = new Uri($"tcp://127.0.0.1:{forward.Port}");
            await using var open = await RawConnection.ConnectAsync(port);
            await EchoAsync(open, "before");

            // With a new token, the next connection needs all three.
            _folder.Write($"{hanging}/token", "second");
            var pipe = await ReplaceByPipeAsync(_folder.File($"{hanging}/{hanging}"));
            await using var next = await RawConnection.ConnectAsync(port);
            await using var silent = await OpenWhenReadAsync(pipe);

            await EchoAsync(open, hanging);
            await EchoAsync(open, new string('x', 64 * 1024));
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _echo.DisposeAsync();
        _folder.Dispose();
    }

    private static ProgramSet WithFullLog(string pipe)
    {
        const string Script = """mkfifo "$0" && exec 2<>"$0" && { dd if=/dev/zero of="$0" oflag=nonblock bs=4096 2>/dev/null; exec "$@"; }""";
        return new(["sh", "-c", Script, pipe, .. PicoProgram.NativeAgent is { } native ? [native] : PicoProgram.Pico], Agent: null);
    }

    private static async Task<string> ReplaceByPipeAsync(string path)
    {
        File.Delete(path);
        (await Command.RunAsync(new Tool("mkfifo", "coreutils"), path)).Succeeded();
        return path;
    }

    // The kernel lets a writer open a pipe only once that has a reader.
    private static Task<FileStream> OpenWhenReadAsync(string pipe) =>
        Task.Factory.StartNew(() => new FileStream(pipe, FileMode.Open, FileAccess.Write, FileShare.ReadWrite), TaskCreationOptions.LongRunning)
            .WaitAsync(BackgroundProcess.StartPatience, TimeProvider.System, TestContext.Current.CancellationToken);

    private static async Task EchoAsync(RawConnection connection, string text)
    {
        await connection.SendAsync(text);
        Assert.Equal(text, await connection.ReadTextAsync(text.Length));
    }
}
