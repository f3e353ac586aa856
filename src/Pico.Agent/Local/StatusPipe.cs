using System.IO.Pipes;
using System.Net;
using System.Runtime.Versioning;
using System.Security.AccessControl;
using System.Security.Principal;
using Pico.Core;

namespace Pico.Agent.Local;

/// <summary>
/// The Windows equivalent of the status socket: a named pipe for the agent's account and administrators. Windows Server 2016 has no Unix sockets.
/// </summary>
/// <remarks>
/// While the agent is stopped, another user can take the name. The agent then does not start, and <c>status</c> shows what that user answers.
/// </remarks>
[SupportedOSPlatform("windows")]
internal sealed class StatusPipe : IDisposable
{
    private const int MaxClients = 8;

    // Connecting needs a time-out, because a client cannot tell a missing pipe from a busy one.
    private const int ConnectMilliseconds = 500;

    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(100);

    private readonly Address _address;
    private NamedPipeServerStream _waiting;

    /// <summary>Listens at <paramref name="path"/>. Throws <see cref="AgentConfigurationException"/> if that fails.</summary>
    public StatusPipe(string path)
    {
        _address = new(path);
        try
        {
            _waiting = Create(PipeOptions.FirstPipeInstance);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            throw new AgentConfigurationException([$"The status pipe {_address} cannot be created: {Cause.Of(e)}. Another process may be using that name."]);
        }
    }

    /// <summary>Gives each client to <paramref name="serve"/>, which owns it and must not throw, until <paramref name="stop"/> cancels it.</summary>
    public async Task AcceptAsync(Action<Stream> serve, TimeProvider time, CancellationToken stop)
    {
        while (true)
        {
            // The wait fails if the client has already left. That is ignored, because the first read fails too.
            await _waiting.WaitForConnectionAsync(stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            stop.ThrowIfCancellationRequested();
            // Create the next pipe instance before serving this one. Without an instance, another process could take the name.
            var client = _waiting;
            _waiting = await CreateNextAsync(time, stop);
            serve(client);
        }
    }

    public void Dispose() => _waiting.Dispose();

    private async Task<NamedPipeServerStream> CreateNextAsync(TimeProvider time, CancellationToken stop)
    {
        while (true)
        {
            try
            {
                return Create(PipeOptions.None);
            }
            catch (IOException)
            {
                await Task.Delay(RetryDelay, time, stop); // all instances are taken, each for a bounded time
            }
        }
    }

    private NamedPipeServerStream Create(PipeOptions options)
    {
        using var self = WindowsIdentity.GetCurrent();
        var rights = new PipeSecurity();
        rights.AddAccessRule(new(self.User!, PipeAccessRights.FullControl, AccessControlType.Allow));
        rights.AddAccessRule(
            new(new SecurityIdentifier(WellKnownSidType.BuiltinAdministratorsSid, null), PipeAccessRights.FullControl, AccessControlType.Allow));
        return NamedPipeServerStreamAcl.Create(
            _address.Name, PipeDirection.InOut, MaxClients + 1, PipeTransmissionMode.Byte, PipeOptions.Asynchronous | options, 0, 0, rights);
    }

    /// <summary>A pipe of this machine.</summary>
    /// <param name="path">Its name, with or without <c>\\.\pipe\</c>.</param>
    public sealed class Address(string path) : EndPoint
    {
        private const string Prefix = @"\\.\pipe\";

        /// <summary>The name without the prefix.</summary>
        public string Name { get; } = path.StartsWith(Prefix, StringComparison.OrdinalIgnoreCase) ? path[Prefix.Length..] : path;

        /// <summary>Connects. Throws <see cref="IOException"/> with the reason if that fails.</summary>
        public async Task<Stream> ConnectAsync(CancellationToken cancellationToken)
        {
            // The Identification level keeps the pipe's server from impersonating the calling administrator.
            var pipe = new NamedPipeClientStream(".", Name, PipeDirection.InOut, PipeOptions.Asynchronous, TokenImpersonationLevel.Identification);
            try
            {
                await pipe.ConnectAsync(ConnectMilliseconds, cancellationToken);
                return pipe;
            }
            catch (Exception e) when (e is TimeoutException or UnauthorizedAccessException)
            {
                await pipe.DisposeAsync();
                throw new IOException(e is TimeoutException ? "no such pipe" : Cause.Of(e));
            }
        }

        public override string ToString() => Prefix + Name;
    }
}
