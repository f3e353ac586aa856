using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using Microsoft.Win32.SafeHandles;

namespace Pico.AgentCommands.Installing.Windows;

/// <summary>
/// A handle to a service's process, which prevents reuse of the process ID. .NET's <c>Process</c> would request all access rights,
/// and an administrator lacks some of them if a policy has removed the debug privilege.
/// </summary>
[SupportedOSPlatform("windows")]
internal sealed class ServiceProcess : IDisposable
{
    private const string Library = "kernel32.dll";
    private const int MayWait = 0x100000;
    private const int MayTerminate = 0x1;
    private const int NoSuchProcess = 87; // ERROR_INVALID_PARAMETER

    private readonly SafeProcessHandle _handle;
    private readonly int _id;

    private ServiceProcess(SafeProcessHandle handle, int id) => (_handle, _id) = (handle, id);

    /// <summary>True once the process has exited. Null if Windows does not let this account wait for it.</summary>
    public bool? HasExited => _handle.IsInvalid ? null : Wait(_handle, 0) == 0;

    /// <summary>Opens the process, or returns null if it no longer exists.</summary>
    public static ServiceProcess? Find(int id)
    {
        var handle = Open(MayWait, false, id);
        if (!handle.IsInvalid || Marshal.GetLastPInvokeError() != NoSuchProcess)
            return new(handle, id);
        handle.Dispose();
        return null;
    }

    /// <summary>Terminates the process. Throws <see cref="IOException"/> if Windows refuses that.</summary>
    public void Kill()
    {
        // Without an open handle, another process may have reused the ID.
        if (_handle.IsInvalid)
            throw new IOException($"Windows does not let this account terminate the service's process {_id}");
        using var ending = Open(MayTerminate, false, _id);
        if (ending.IsInvalid && Marshal.GetLastPInvokeErrorMessage() is var refusal && HasExited != true)
            throw new IOException($"the service's process {_id} cannot be terminated: {refusal}");
        // This call fails only if the process is already exiting.
        _ = Terminate(ending, -1);
    }

    /// <inheritdoc/>
    public void Dispose() => _handle.Dispose();

    [DllImport(Library, EntryPoint = "OpenProcess", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.System32)]
    private static extern SafeProcessHandle Open(int access, bool isInherited, int id);

    [DllImport(Library, EntryPoint = "WaitForSingleObject")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.System32)]
    private static extern int Wait(SafeProcessHandle process, int milliseconds);

    [DllImport(Library, EntryPoint = "TerminateProcess")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.System32)]
    private static extern bool Terminate(SafeProcessHandle process, int exitCode);
}
