using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using Microsoft.Win32;
using Pico.Configuration.Commands;
using Pico.Configuration.Loading;
using Pico.Core.Files;
using Pico.Core.Net;

namespace Pico.AgentCommands.Installing.Windows;

/// <summary>
/// The entry point for Windows's service manager, <c>pico-agent.exe service NAME</c>. It runs the <c>agent</c> command with the installed configuration.
/// The stop control replaces SIGTERM, and log files replace the journal.
/// </summary>
/// <remarks>
/// The service reads neither proxy variables nor <c>PICO_</c> variables. Windows has no SIGHUP: the agent notices a changed endpoints file by itself, and
/// other changes need a new <c>install</c>.
/// On Windows the agent keeps no reserve of sockets, does not give pooled memory back, and lacks Linux's shortcuts for socket events. It cannot keep its send
/// queue short, and <c>status</c> has no TCP statistics for tunnels. A refused connect takes 2 s there, even on loopback.
/// </remarks>
[SupportedOSPlatform("windows")]
internal sealed class ServiceHost : IDisposable
{
    /// <summary>The first command-line argument, which selects service mode.</summary>
    public const string Verb = "service";

    /// <summary>The name of the files with the agent's own log.</summary>
    internal const string AgentLog = "agent";

    private const string ConnectionLog = "connections";
    private const int AcceptsStopAndShutdown = 0x5;
    private const int AccessDenied = 5;
    private const int NotImplemented = 120;
    private const int HasOwnExitCode = 1066;

    private readonly WindowsAgent _agent;
    private readonly ServiceApi.ServiceMain _main;
    private readonly ServiceApi.ControlHandler _handler;
    private readonly CancellationTokenSource _stop = new();
    private readonly CancellationTokenSource _halt = new();
    private readonly TaskCompletionSource _ended = new();
    private TimeSpan _stopTime = TimeSpan.FromSeconds(30);
    private nint _handle;

    // The fields keep the delegates alive while Windows may call them.
    private ServiceHost(WindowsAgent agent) => (_agent, _main, _handler) = (agent, (_, _) => Serve(), (control, _, _, _) => Obey(control));

    /// <summary>Serves until the service has stopped.</summary>
    public static int Run(string name)
    {
        using var host = new ServiceHost(new(name));
        var unusedName = Marshal.StringToHGlobalUni("");
        var isService = ServiceApi.Dispatch([unusedName, Marshal.GetFunctionPointerForDelegate(host._main), 0, 0]);
        Marshal.FreeHGlobal(unusedName);
        if (isService)
            return ExitCode.Clean;
        Console.Error.WriteLine($"pico-agent {Verb}: only the Windows service manager can run this. To set up a service, run: pico-agent install FILE");
        return ExitCode.Usage;
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _stop.Dispose();
        _halt.Dispose();
    }

    private void Serve()
    {
        _handle = ServiceApi.RegisterHandler(_agent.Service, _handler, 0);
        Report(ServiceState.Running);
        // On a halt (a stop that skips the drain), the process exits before RunAgentAsync returns. So report Stopped from ProcessExit.
        AppDomain.CurrentDomain.ProcessExit += (_, _) =>
        {
            if (_halt.IsCancellationRequested)
                Report(ServiceState.Stopped);
        };
        var exitCode = RunAgentAsync().GetAwaiter().GetResult();

        // Windows restarts a failed service. So report no failure after a requested stop, or for an invalid configuration, which a restart cannot fix.
        Report(ServiceState.Stopped, exitCode, hasFailed: !_stop.IsCancellationRequested && exitCode != ExitCode.Usage);
    }

    private async Task<int> RunAgentAsync()
    {
        var log = new LogFiles(_agent.Logs, AgentLog);
        StandardStreams.Replace(new LogFiles(_agent.Logs, ConnectionLog), log);
        var messages = TextWriter.Synchronized(new StreamWriter(log) { AutoFlush = true });

        // Use only the configuration file, as install's check does. Machine-wide environment variables are not meant for one vendor's agent.
        ProxyChoice.ForgetVariables();
        List<string> arguments = ["agent", "--config", _agent.Config, "--status-socket", _agent.StatusSocket];
        var settings = OptionsFile.Read(AgentSettings.Definitions, _agent.Config, out var mistakes);
        if (mistakes.Count == 0 && !settings.HasCredential)
            arguments.AddRange(["--token-file", _agent.SecretFor(settings.Agent.Servers)]);
        _stopTime += settings.Agent.GracePeriod;

        var program = AgentVerbs.CreateProgram();
        program.Signals = [_stop.Token, _halt.Token];
        return await program.RunAsync(arguments, new Dictionary<string, string>(), messages, messages, TimeProvider.System);
    }

    // Windows waits for this handler, so CancelAsync runs the agent's shutdown callbacks on another thread.
    private int Obey(ServiceControl control)
    {
        if (control is not (ServiceControl.Stop or ServiceControl.Shutdown or ServiceControl.Halt))
            return control == ServiceControl.Interrogate ? 0 : NotImplemented;
        // Any user may send custom control codes such as Halt, which stops the agent without a drain.
        // So Halt requires a disabled service, which only an administrator can arrange. "pico-agent stop" disables the service first.
        if (control == ServiceControl.Halt && !IsDisabled())
            return AccessDenied;
        Report(ServiceState.Stopping);
        _ = _stop.CancelAsync();
        // At shutdown, Windows waits only a few seconds. Skip the drain, so that there is time to log the open connections.
        if (control != ServiceControl.Stop)
            _ = _halt.CancelAsync();
        return 0;
    }

    // Reads the registry, because the service manager is blocked waiting for the control handler.
    private bool IsDisabled() =>
        Registry.GetValue($@"HKEY_LOCAL_MACHINE\SYSTEM\CurrentControlSet\Services\{_agent.Service}", "Start", null) is (int)StartType.Disabled;

    private void Report(ServiceState state, int exitCode = ExitCode.Clean, bool hasFailed = false)
    {
        // Reporting Stopped closes the status handle, so no report may follow.
        if (state == ServiceState.Stopped ? !_ended.TrySetResult() : _ended.Task.IsCompleted)
            return;
        var accepted = state == ServiceState.Running ? AcceptsStopAndShutdown : 0;
        var waitHint = state == ServiceState.Stopping ? (int)Math.Min(_stopTime.TotalMilliseconds, int.MaxValue) : 0;
        _ = ServiceApi.Report(_handle, new(ServiceApi.OwnProcess, state, accepted, hasFailed ? HasOwnExitCode : 0, exitCode, 0, waitHint));
    }
}
