using System.Buffers.Binary;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Failures;

/// <summary>Which connections of <c>forward</c> survive the crash of their only server.</summary>
public sealed class ForwardCrashTests
{
    [Fact(Timeout = 300_000)]
    public async Task Connections_ThatUseThePortAsTheirProxy_GoOn_AlsoInTheMiddleOfARequest()
    {
        await using var service = RawService.Echoing();
        await using var scene = new CrashScene();
        await scene.StartAsync($"proxy://?allow=127.0.0.1:{service.Port}", Surroundings.Here, Surroundings.Here, Surroundings.Here);
        await using var socks = await scene.ConnectAsync();
        await using var connect = await scene.ConnectAsync();
        byte[] request = [5, 1, 0, 1, 127, 0, 0, 1, 0, 0];
        BinaryPrimitives.WriteUInt16BigEndian(request.AsSpan(^2), (ushort)service.Port);
        await socks.SendAsync((byte[])[5, 1, 0, .. request[..5]]);
        Assert.Equal("\u0005\0", await socks.ReadTextAsync(2));
        await connect.SendAsync($"CONNECT 127.0.0.1:{service.Port} HTTP/1.1\r\n\r\nearly");
        Assert.StartsWith("HTTP/1.1 200", await connect.ReadHeadAsync(), StringComparison.Ordinal);
        Assert.Equal("early", await connect.ReadTextAsync(5));

        await scene.CrashAsync(Surroundings.Here);

        await socks.SendAsync(request.AsMemory(5));
        Assert.StartsWith("\u0005\0", await socks.ReadTextAsync(10), StringComparison.Ordinal);
        await EchoAsync(socks);
        await EchoAsync(connect);
        Assert.Equal(2, service.Connections);
    }

    [Fact(Timeout = 300_000)]
    [Slow(OnlyWaits = true)]
    public async Task StalledTransfers_InTheWayOfAnother_LoseTheirProtectionWithAWarning_AndAnIdleConnectionGoesOn()
    {
        const string Warning = "Released the resume buffers";
        var small = new Surroundings { Environment = new Dictionary<string, string> { ["DOTNET_GCHeapHardLimit"] = "3000000" } };
        var (flood, over) = (new byte[8 * 1024 * 1024], new TaskCompletionSource());
        await using var service = RawService.Start(async connection =>
        {
            if (await connection.ReadPatientlyAsync() == "\0")
                await Task.WhenAll(connection.SendAsync(flood), over.Task);
            while (true)
                await connection.SendAsync(await connection.ReadPatientlyAsync() + await connection.ReadToAsync("ing"));
        });
        await using var scene = new CrashScene();
        await scene.StartAsync($"tcp://127.0.0.1:{service.Port}", Surroundings.Here, small, small);
        await using var idle = await scene.ConnectAsync();
        await using var moving = await scene.ConnectAsync();
        await Task.WhenAll(idle.SendAsync("e"), moving.SendAsync("e"));
        await EchoAsync(idle);
        List<RawConnection> stalled = [];
        try
        {
            await scene.Forward.Process.WaitUntilAsync("both ends have warned", HaveWarnedAsync, BackgroundProcess.StartPatience);

            await scene.CrashAsync(Surroundings.Here);

            await EchoAsync(idle);
        }
        finally
        {
            over.SetResult();
            stalled.ForEach(static connection => connection.Reset());
        }

        // Nothing moves while the logs fill, since it would keep a part of the budget from them. The times are the product's own.
        async Task<bool> HaveWarnedAsync(CancellationToken cancellationToken)
        {
            var more = await Task.WhenAll(Enumerable.Range(0, 30).Select(_ => scene.ConnectAsync()));
            stalled.AddRange(more);
            Array.ForEach(more, connection => _ = connection.SendAsync(flood));
            await Task.Delay(TimeSpan.FromSeconds(7), TimeProvider.System, cancellationToken);
            for (var moved = Task.Delay(TimeSpan.FromSeconds(3), TimeProvider.System, cancellationToken); !moved.IsCompleted;)
                await EchoAsync(moving, filler: 500_000);
            return scene.Agent.Process.Log.Contains(Warning, StringComparison.Ordinal) && scene.Forward.Process.Log.Contains(Warning, StringComparison.Ordinal);
        }
    }

    private static async Task EchoAsync(RawConnection connection, int filler = 0)
    {
        var text = new string('.', filler) + "ping";
        await connection.SendAsync(text);
        Assert.Equal(text, await connection.ReadTextAsync(text.Length));
    }
}
