using System.Diagnostics;

namespace Pico.IntegrationTests.Cluster;

/// <summary>
/// A name with the addresses of all nodes (or of others), for the processes that get <see cref="Environment"/> and for nobody else: nss_wrapper answers for the resolver.
/// </summary>
internal sealed class NodeNames : IDisposable
{
    /// <summary>The name.</summary>
    public const string All = "nodes.pico.test";

    private const string Wrapper = "libnss_wrapper.so";

    // nss_wrapper reads its hosts file at the first lookup, without a lock. Two first lookups at once fail, or crash the process.
    // This library makes it read the file while the process has one thread.
    private const string ReadsHosts = """
        #include <netdb.h>
        __attribute__((constructor)) static void read_hosts(void) { gethostent(); }
        """;

    private readonly TempFolder _folder = new();

    public NodeNames(IEnumerable<string> addresses, string name = All)
    {
        if (!Directory.EnumerateFiles("/usr/lib", Wrapper, new EnumerationOptions { RecurseSubdirectories = true, MaxRecursionDepth = 1, IgnoreInaccessible = true }).Any())
            throw Tool.Missing(Wrapper, "libnss-wrapper");
        var hosts = Set(addresses, name);
        var library = _folder.File("reads-hosts.so");
        using var compiler = Process.Start(Tool.Compiler.Require(), ["-shared", "-fPIC", "-o", library, _folder.Write("reads-hosts.c", ReadsHosts)]);
        Assert.True(compiler.WaitForExit(TimeSpan.FromMinutes(1)) && compiler.ExitCode == 0, "cc could not build reads-hosts.so.");
        Environment = new Dictionary<string, string> { ["LD_PRELOAD"] = $"{Wrapper} {library}", ["NSS_WRAPPER_HOSTS"] = hosts };
    }

    /// <summary>Variables for processes that are to know the name.</summary>
    public IReadOnlyDictionary<string, string> Environment { get; }

    /// <summary>Gives the name other addresses, also for running processes. Returns the hosts file.</summary>
    public string Set(IEnumerable<string> addresses, string name = All) => _folder.Write("hosts", string.Concat(addresses.Select(a => $"{a} {name}\n")));

    public void Dispose() => _folder.Dispose();
}
