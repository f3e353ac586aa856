namespace Pico.TestSupport.Programs;

/// <summary>A program of the distribution that a test or a benchmark runs.</summary>
public sealed record Tool(string Program, string Package)
{
    public static Tool Apache { get; } = new("apache2", "apache2-bin");
    public static Tool Bash { get; } = new("bash", "bash");
    public static Tool Caddy { get; } = new("caddy", "caddy");
    public static Tool Chromium { get; } = new("chromium-headless-shell", "chromium-headless-shell"); // the whole browser takes much more CPU
    public static Tool Compiler { get; } = new("cc", "gcc libc6-dev");
    public static Tool Alertmanager { get; } = new("prometheus-alertmanager", "prometheus-alertmanager");
    public static Tool Curl { get; } = new("curl", "curl");
    public static Tool Docker { get; } = new("docker", "docker.io");
    public static Tool Env { get; } = new("env", "coreutils");
    public static Tool Fish { get; } = new("fish", "fish");
    public static Tool Git { get; } = new("git", "git");
    public static Tool H2Load { get; } = new("h2load", "nghttp2-client");
    public static Tool HAProxy { get; } = new("haproxy", "haproxy");
    public static Tool Ip { get; } = new("ip", "iproute2");
    public static Tool Nc { get; } = new("nc", "netcat-openbsd");
    public static Tool NgHttp { get; } = new("nghttp", "nghttp2-client");
    public static Tool Nginx { get; } = new("nginx", "nginx-light");
    public static Tool OpenSsl { get; } = new("openssl", "openssl");
    public static Tool Node { get; } = new("node", "nodejs") { Remedy = "tests/tools quick" };
    public static Tool PgBench { get; } = new("pgbench", "postgresql-contrib");
    public static Tool Postfix { get; } = new("/usr/lib/postfix/sbin/master", "postfix");
    public static Tool Prometheus { get; } = new("prometheus", "prometheus");
    public static Tool Promtool { get; } = new("promtool", "prometheus");
    public static Tool Psql { get; } = new("psql", "postgresql-client");
    public static Tool RedisBenchmark { get; } = new("redis-benchmark", "redis-tools");
    public static Tool RedisCli { get; } = new("redis-cli", "redis-tools");
    public static Tool RedisServer { get; } = new("redis-server", "redis-server");
    public static Tool TinyProxy { get; } = new("tinyproxy", "tinyproxy-bin");
    public static Tool SetPriv { get; } = new("setpriv", "util-linux");
    public static Tool Ss { get; } = new("ss", "iproute2");
    public static Tool Ssh { get; } = new("ssh", "openssh-client");
    public static Tool Sshd { get; } = new("sshd", "openssh-server");
    public static Tool SshKeygen { get; } = new("ssh-keygen", "openssh-client");
    public static Tool Taskset { get; } = new("taskset", "util-linux");
    public static Tool Timeout { get; } = new("timeout", "coreutils");
    public static Tool Wrk { get; } = new("wrk", "wrk");
    public static Tool Zsh { get; } = new("zsh", "zsh");

    /// <summary>Debian's own Python, the one that has the packages named python3-….</summary>
    public static Tool Python { get; } = new("/usr/bin/python3", "python3 python3-websockets");

    /// <summary>The command that installs it.</summary>
    private string Remedy { get; init; } = $"apt-get install {Package}";

    /// <summary>True if it is there.</summary>
    public bool IsInstalled => Find() is not null;

    /// <summary>The program's path. Skips the test when it is not installed; fails it instead where CI=true.</summary>
    public string Require() => Find() ?? throw Lacking($"{Program} is not installed: {Remedy}");

    /// <summary>Skips the test (fails it where CI=true), for something that is not installed.</summary>
    public static Exception Missing(string what, string package) => Lacking($"{what} is not installed: apt-get install {package}");

    /// <summary>Skips the test (fails it where CI=true), for something else that it needs.</summary>
    public static Exception Lacking(string message)
    {
        var isBenchmark = TestContext.Current.PipelineStage == TestPipelineStage.Unknown;
        Assert.SkipUnless(isBenchmark || Environment.GetEnvironmentVariable("CI") == "true", message);
        return new ProgramException(message);
    }

    /// <summary>Runs it to its end, for as long as the caller allows.</summary>
    public Task<CommandResult> RunAsync(IEnumerable<string> arguments, CancellationToken cancellationToken) =>
        new Command(this, [.. arguments]) { Timeout = System.Threading.Timeout.InfiniteTimeSpan }.RunAsync(cancellationToken);

    private string? Find()
    {
        if (Path.GetFileName(Program) != Program)
            return File.Exists(Program) ? Program : null;
        var folders = (Environment.GetEnvironmentVariable("PATH") ?? "").Split(':', StringSplitOptions.RemoveEmptyEntries);
        return folders.Concat(["/usr/sbin", "/sbin"]).Select(f => Path.Combine(f, Program)).FirstOrDefault(File.Exists);
    }
}
