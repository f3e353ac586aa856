using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using Microsoft.Win32.SafeHandles;

namespace Pico.AgentCommands.Installing.Windows;

/// <summary>The states of a service that Pico tells apart.</summary>
internal enum ServiceState
{
    Stopped = 1,
    Stopping = 3,
    Running = 4,
}

/// <summary>When a service starts.</summary>
internal enum StartType
{
    AtBoot = 2,
    Disabled = 4,
}

/// <summary>The control codes that a service receives.</summary>
internal enum ServiceControl
{
    Stop = 1,
    Interrogate = 4,
    Shutdown = 5,

    /// <summary>A custom code that ends all connections at once.</summary>
    Halt = 128,
}

/// <summary>
/// The functions of Windows's service manager (winsvc.h). .NET's package for services can neither create nor configure one,
/// and would also end up in the Linux executables.
/// </summary>
[SupportedOSPlatform("windows")]
internal static class ServiceApi
{
    /// <summary>A service that has its process to itself.</summary>
    public const int OwnProcess = 0x10;

    private const string Library = "advapi32.dll";

    public delegate void ServiceMain(int count, nint arguments);

    public delegate int ControlHandler(ServiceControl control, int eventType, nint eventData, nint context);

    [DllImport(Library, EntryPoint = "OpenSCManagerW", CharSet = CharSet.Unicode, SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.System32)]
    public static extern Handle OpenManager(string? machine, string? database, int access);

    [DllImport(Library, EntryPoint = "OpenServiceW", CharSet = CharSet.Unicode, SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.System32)]
    public static extern Handle Open(Handle manager, string name, int access);

    [DllImport(Library, EntryPoint = "CreateServiceW", CharSet = CharSet.Unicode, SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.System32)]
    public static extern Handle Create(
        Handle manager, string name, string displayName, int access, int type, StartType start, int errorControl, string command,
        string? group, nint tag, string? dependencies, string account, string? password);

    [DllImport(Library, EntryPoint = "ChangeServiceConfigW", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.System32)]
    public static extern bool Change(
        Handle service, int type, StartType start, int errorControl, nint command, nint group, nint tag, nint dependencies, nint account, nint password,
        nint displayName);

    [DllImport(Library, EntryPoint = "ChangeServiceConfig2W", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.System32)]
    public static extern bool Change(Handle service, int level, in FailureActions actions);

    [DllImport(Library, EntryPoint = "ChangeServiceConfig2W", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.System32)]
    public static extern bool Change(Handle service, int level, in RequiredPrivileges privileges);

    [DllImport(Library, EntryPoint = "ChangeServiceConfig2W", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.System32)]
    public static extern bool Change(Handle service, int level, in int flag);

    [DllImport(Library, EntryPoint = "QueryServiceConfigW", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.System32)]
    public static extern bool QueryConfig(Handle service, [Out] int[] config, int size, out int needed);

    [DllImport(Library, EntryPoint = "QueryServiceStatusEx", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.System32)]
    public static extern bool QueryStatus(Handle service, int level, out Status status, int size, out int needed);

    [DllImport(Library, EntryPoint = "StartServiceW", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.System32)]
    public static extern bool Start(Handle service, int count, nint arguments);

    [DllImport(Library, EntryPoint = "ControlService", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.System32)]
    public static extern bool Control(Handle service, ServiceControl control, out Status status);

    [DllImport(Library, EntryPoint = "DeleteService", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.System32)]
    public static extern bool Delete(Handle service);

    [DllImport(Library, EntryPoint = "StartServiceCtrlDispatcherW", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.System32)]
    public static extern bool Dispatch(nint[] table);

    [DllImport(Library, EntryPoint = "RegisterServiceCtrlHandlerExW", CharSet = CharSet.Unicode)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.System32)]
    public static extern nint RegisterHandler(string name, ControlHandler handler, nint context);

    [DllImport(Library, EntryPoint = "SetServiceStatus")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.System32)]
    public static extern bool Report(nint service, in Status status);

    [DllImport(Library, EntryPoint = "CloseServiceHandle")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.System32)]
    private static extern bool CloseHandle(nint handle);

    /// <summary><c>SERVICE_STATUS_PROCESS</c>, which begins with <c>SERVICE_STATUS</c>.</summary>
    [StructLayout(LayoutKind.Sequential)]
    public record struct Status(
        int Type, ServiceState State, int Accepted, int ExitCode, int OwnExitCode, int CheckPoint, int WaitHint, int ProcessId = 0, int Flags = 0);

    /// <summary><c>SERVICE_FAILURE_ACTIONSW</c>.</summary>
    [StructLayout(LayoutKind.Sequential)]
    public record struct FailureActions(int ResetSeconds, nint RebootMessage, nint Command, int Count, nint Actions);

    /// <summary><c>SERVICE_REQUIRED_PRIVILEGES_INFOW</c>. Each name ends with a null character.</summary>
    [StructLayout(LayoutKind.Sequential, CharSet = CharSet.Unicode)]
    public record struct RequiredPrivileges(string Names);

    /// <summary>A handle of the manager or of a service.</summary>
    public sealed class Handle() : SafeHandleZeroOrMinusOneIsInvalid(ownsHandle: true)
    {
        protected override bool ReleaseHandle() => CloseHandle(handle);
    }
}
