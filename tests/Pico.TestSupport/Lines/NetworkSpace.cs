using System.Net.Sockets;
using Pico.TestSupport.Programs;

namespace Pico.TestSupport.Lines;

/// <summary>A network namespace, by the name that <c>ip netns</c> knows.</summary>
public sealed record NetworkSpace(string Name)
{
    /// <summary>The folder in which <c>ip netns</c> keeps the names.</summary>
    public const string Folder = "/run/netns";

    private const string Prefix = "pico-line-";

    private static readonly Lazy<Task> LeftoversRemoved = new(RemoveLeftoversAsync);
    private static int _count;

    /// <summary>Put this before a command to run it in this namespace.</summary>
    public string[] Launcher => [Tool.Ip.Require(), .. Exec()];

    /// <summary>A name, or the beginning of names, that no other namespace has.</summary>
    public static async Task<string> NewNameAsync()
    {
        await LeftoversRemoved.Value;
        return $"{Prefix}{Environment.ProcessId}-{Interlocked.Increment(ref _count)}";
    }

    /// <summary>Makes the namespace.</summary>
    public Task AddAsync() => IpAsync("netns", "add", Name);

    /// <summary>Removes the namespace, if it is there. Its devices go when its last process and socket have gone.</summary>
    public Task RemoveAsync()
    {
        if (!File.Exists($"{Folder}/{Name}"))
            return Task.CompletedTask;
        // Outside the test's context, so that this also runs after the test's time-out.
        using (ExecutionContext.SuppressFlow())
            return Task.Run(() => IpAsync("netns", "delete", Name));
    }

    /// <summary>Runs a shell script in the namespace, up to its first error.</summary>
    public Task RunAsync(string script) => IpAsync(Exec("sh", "-ec", $"PATH=$PATH:/usr/sbin:/sbin\n{script}"));

    /// <summary>A TCP socket of the namespace, which any thread can use.</summary>
    public Socket NewSocket() => Within(() => new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true });

    /// <summary>Calls <paramref name="make"/> with the thread in the namespace. A socket or device stays where it was made.</summary>
    public T Within<T>(Func<T> make)
    {
        using var home = File.OpenHandle("/proc/thread-self/ns/net");
        using var space = File.OpenHandle($"{Folder}/{Name}");
        Libc.Enter(space);
        try
        {
            return make();
        }
        finally
        {
            Libc.Enter(home);
        }
    }

    // A process that was killed leaves its namespaces. Their names tell which process that was.
    private static async Task RemoveLeftoversAsync()
    {
        var paths = Directory.Exists(Folder) ? Directory.GetFiles(Folder, $"{Prefix}*") : [];
        foreach (var space in paths.Select(path => new NetworkSpace(Path.GetFileName(path))))
        {
            var owner = space.Name[Prefix.Length..].Split('-')[0];
            if (owner == $"{Environment.ProcessId}" || !Directory.Exists($"/proc/{owner}"))
                await space.RemoveAsync();
        }
    }

    private string[] Exec(params IEnumerable<string> command) => ["netns", "exec", Name, .. command];

    private static async Task IpAsync(params string[] arguments) => (await Command.RunAsync(Tool.Ip, arguments)).Succeeded();
}
