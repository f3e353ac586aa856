using System.Runtime.InteropServices;
using System.Runtime.Versioning;

namespace Pico.AgentCommands.Installing.Windows;

/// <summary>Controls one service through Windows's service manager. Failures throw <see cref="IOException"/> with the system's error message.</summary>
[SupportedOSPlatform("windows")]
internal sealed class WindowsService(string name, TimeProvider time)
{
    /// <summary>How long after a failure Windows starts the service again.</summary>
    public static readonly TimeSpan RestartDelay = TimeSpan.FromSeconds(2);

    private const int Connect = 0x1;
    private const int MayCreate = 0x2;
    private const int MayQuery = 0x5;
    private const int MayDoAll = 0xF01FF;
    private const int Unchanged = -1;
    private const int UnknownSetting = 124;
    private const int AlreadyRunning = 1056;
    private const int LogonFailed = 1069;

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(50);

    public StartType StartType
    {
        get
        {
            using var service = Open(MayQuery);
            var config = new int[2048]; // the largest QUERY_SERVICE_CONFIGW
            Require(ServiceApi.QueryConfig(service, config, config.Length * sizeof(int), out _), "read");
            return (StartType)config[1];
        }

        set
        {
            using var service = Open(MayDoAll);
            Require(ServiceApi.Change(service, Unchanged, value, Unchanged, 0, 0, 0, 0, 0, 0, 0), "changed");
        }
    }

    /// <summary>True unless the service is stopped or stopping.</summary>
    public bool IsRunning => Query().State is not (ServiceState.Stopped or ServiceState.Stopping);

    /// <summary>True if there is a service of that name. This needs no privileges.</summary>
    public static bool Exists(string name)
    {
        using var manager = ServiceApi.OpenManager(null, null, Connect);
        using var service = ServiceApi.Open(manager, name, MayQuery);
        return !service.IsInvalid;
    }

    /// <summary>Creates the service, disabled. It will run <paramref name="command"/> with a virtual account, which has no password.</summary>
    public void Create(string displayName, string command)
    {
        const int LogsFailures = 1;
        using var manager = OpenManager(MayCreate);
        using var service = ServiceApi.Create(
            manager, name, displayName, MayDoAll, ServiceApi.OwnProcess, StartType.Disabled, LogsFailures, command, null, 0, null, $@"NT SERVICE\{name}", null);
        Require(!service.IsInvalid, "created");
    }

    /// <summary>Makes Windows restart the service after each failure, and removes default service privileges such as impersonation.</summary>
    public void Configure()
    {
        const int OnFailure = 2, OnReportedFailure = 4, Privileges = 6, Restart = 1;
        using var service = Open(MayDoAll);
        // Windows repeats the last action for all further failures.
        var actions = GC.AllocateArray<int>(2, pinned: true);
        (actions[0], actions[1]) = (Restart, (int)RestartDelay.TotalMilliseconds);
        var onFailure = new ServiceApi.FailureActions(0, 0, 0, Count: 1, Marshal.UnsafeAddrOfPinnedArrayElement(actions, 0));
        Require(ServiceApi.Change(service, OnFailure, onFailure), "changed");
        GC.KeepAlive(actions);
        // A service manager that lacks these settings still runs the agent, so UnknownSetting is ignored.
        Require(ServiceApi.Change(service, OnReportedFailure, flag: 1) || Marshal.GetLastPInvokeError() == UnknownSetting, "changed");
        var privileges = new ServiceApi.RequiredPrivileges("SeChangeNotifyPrivilege\0");
        Require(ServiceApi.Change(service, Privileges, privileges) || Marshal.GetLastPInvokeError() == UnknownSetting, "changed");
    }

    /// <summary>Starts the service without waiting until it is ready.</summary>
    public void Start()
    {
        using var service = Open(MayDoAll);
        var isStarted = ServiceApi.Start(service, 0, 0) || Marshal.GetLastPInvokeError() == AlreadyRunning;
        // Windows's own message reports a failed logon, which misleads because the account has no password.
        if (!isStarted && Marshal.GetLastPInvokeError() == LogonFailed)
        {
            throw new IOException(
                $@"the service {name} cannot be started: its account NT SERVICE\{name} lacks the right ""Log on as a service"" (error {LogonFailed}). "
                + @"Grant that right to NT SERVICE\ALL SERVICES in the group policy that manages it.");
        }

        Require(isStarted, "started");
    }

    /// <summary>
    /// Sends <paramref name="control"/> and waits for the service's process to exit. Kills the process after the time-out <paramref name="patience"/>.
    /// </summary>
    public async Task StopAsync(ServiceControl control, TimeSpan patience)
    {
        var began = time.GetTimestamp();
        using var service = Open(MayDoAll);
        using var process = FindProcess();
        var isTold = false;
        // Retry, because a starting or stopping service rejects controls. Wait for the process too, because its executable stays locked briefly after Stopped.
        while (Query().State is var state && (state != ServiceState.Stopped || process is { HasExited: false }))
        {
            isTold = isTold || ServiceApi.Control(service, control, out _);
            var drainsOn = control == ServiceControl.Halt && !isTold && state == ServiceState.Stopping;
            if (drainsOn || time.GetElapsedTime(began) > patience)
                process?.Kill();
            // If there is no process, wait only for the service manager to notice the exit.
            if (time.GetElapsedTime(began) > (process is null ? TimeSpan.Zero : patience) + InstalledAgent.StartTimeout)
                throw new IOException($"the service {name} did not stop");
            await Task.Delay(PollInterval, time);
        }
    }

    /// <summary>Marks the service for deletion. Windows deletes it once no program, such as the Services console, has it open.</summary>
    public void Delete()
    {
        using var service = Open(MayDoAll);
        Require(ServiceApi.Delete(service), "removed");
    }

    private ServiceProcess? FindProcess() => Query() is { State: not ServiceState.Stopped, ProcessId: > 0 and var id } ? ServiceProcess.Find(id) : null;

    private ServiceApi.Status Query()
    {
        using var service = Open(MayQuery);
        Require(ServiceApi.QueryStatus(service, 0, out var status, Marshal.SizeOf<ServiceApi.Status>(), out _), "read");
        return status;
    }

    private ServiceApi.Handle Open(int access)
    {
        using var manager = OpenManager(Connect);
        var service = ServiceApi.Open(manager, name, access);
        Require(!service.IsInvalid, "opened");
        return service;
    }

    private ServiceApi.Handle OpenManager(int access)
    {
        var manager = ServiceApi.OpenManager(null, null, access);
        Require(!manager.IsInvalid, "reached");
        return manager;
    }

    private void Require(bool isDone, string what)
    {
        if (!isDone)
            throw new IOException($"the service {name} cannot be {what}: {Marshal.GetLastPInvokeErrorMessage()}");
    }
}
