using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using Microsoft.Win32.SafeHandles;

namespace Pico.AgentCommands.Installing.Windows;

/// <summary>
/// The process of a service, which no other can take the ID of while this is open. The framework would ask for all rights to it,
/// and an administrator lacks some of them where a policy has taken the debug privilege away.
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

    /// <summary>True once it has ended. Null if Windows does not let this account wait for it.</summary>
    public bool? HasExited => _handle.IsInvalid ? null : Wait(_handle, 0) == 0;

    /// <summary>Null if it has just ended.</summary>
    public static ServiceProcess? Find(int id)
    {
        var handle = Open(MayWait, false, id);
        if (!handle.IsInvalid || Marshal.GetLastPInvokeError() != NoSuchProcess)
            return new(handle, id);
        handle.Dispose();
        return null;
    }

    /// <summary>Ends it at once. Throws <see cref="IOException"/> if Windows refuses that.</summary>
    public void Kill()
    {
        // An ID that is not held may be another process's by now.
        if (_handle.IsInvalid)
            throw new IOException($"Windows does not let this account end the service's process {_id}");
        using var ending = Open(MayTerminate, false, _id);
        if (ending.IsInvalid && Marshal.GetLastPInvokeErrorMessage() is var refusal && HasExited != true)
            throw new IOException($"the service's process {_id} cannot be ended: {refusal}");
        // That fails only for a process that is ending already.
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
