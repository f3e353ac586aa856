using System.Net;
using Microsoft.Extensions.Logging;
using Pico.Core;

namespace Pico.Agent.ClientPorts.Targets;

/// <summary>Keeps an <see cref="AddressTable"/> in sync with its optional file, and handles file errors. Not thread-safe.</summary>
internal sealed partial class AddressStore
{
    private const string Remedy = "Set --ports-file to a file in a writable directory, on a volume with free space";

    /// <summary>
    /// Each start skips a random number of counter values, below this limit.
    /// If someone restores an old copy of the file, the next few targets then probably get no address that was assigned since.
    /// A larger limit would exhaust the counter in a few hundred starts.
    /// </summary>
    private const int LongestJump = 4096;

    private readonly AddressFile? _file;
    private readonly RepeatedMessage _unwritable;
    private readonly ILogger _logger;

    /// <summary>
    /// Loads <paramref name="file"/>. Throws <see cref="AgentConfigurationException"/> if it is unusable.
    /// A read-only file that has addresses is accepted, because clients still depend on them.
    /// </summary>
    public AddressStore(string key, AddressFile? file, Random random, TimeProvider time, ILogger logger)
    {
        (_file, _unwritable, _logger) = (file, new RepeatedMessage(time), logger);
        StoredAddresses? stored = null;
        try
        {
            stored = file?.Read();
            var counter = stored?.Counter ?? new AddressCounter(AddressPermutation.DeriveSeed(key), First: random.Next(AddressPermutation.Size), Used: 0);
            Table = new AddressTable(counter, stored?.Addresses ?? new Dictionary<string, IPAddress>());
            if (stored is not null)
                WarnOfDamage(stored);
            file?.Write(Table);
        }
        catch (Exception e) when (IsOfFile(e))
        {
            if (Table is not { Addresses.Count: > 0 })
                throw new AgentConfigurationException([$"The ports file {file!.Path} cannot be used: {Cause.Of(e)}. {Remedy}."]);
            WarnOfUnwritable(e);
        }

        // The skip is not written to the file here, so restarts alone use up no counter values. A later rewrite of the file saves it.
        Table.Skip(random.Next(LongestJump));
    }

    /// <summary>The table. Targets are added and removed through this store.</summary>
    public AddressTable Table { get; }

    /// <summary>Gives <paramref name="target"/> the table's next address, once that is in the file. Throws <see cref="PortRefusalException"/>.</summary>
    public void Add(string target, IPAddress address)
    {
        try
        {
            _file?.RecordAdded(Table, target, address);
        }
        catch (Exception e) when (IsOfFile(e))
        {
            WarnOfUnwritable(e);
            throw new PortRefusalException($"the ports file {_file!.Path} cannot be written: {Cause.Of(e)}. {Remedy}", isLimit: false);
        }

        Table.Add(target, address);
    }

    /// <summary>Removes <paramref name="target"/>, even if the file cannot be written. At worst, a restart then restores the target's address.</summary>
    public void Remove(string target)
    {
        try
        {
            if (Table.Remove(target) is { } address)
                _file?.RecordDeleted(Table, target, address);
        }
        catch (Exception e) when (IsOfFile(e))
        {
            WarnOfUnwritable(e);
        }
    }

    private static bool IsOfFile(Exception failure) => failure is IOException or UnauthorizedAccessException;

    private void WarnOfDamage(StoredAddresses stored)
    {
        var damage = stored switch
        {
            { DamagedLines: [var only] } => $"line {only} is corrupt, or was written for another port",
            { DamagedLines: [var first, ..] all } => $"{all.Count} lines, starting at line {first}, are corrupt or were written for another port",
            { Counter: null, Addresses.Count: 0 } => "it is empty",
            { Counter: null } => "its beginning is missing",
            _ => null,
        };
        if (damage is null)
            return;
        LogDamaged(_file!.Path, damage, stored.Addresses.Count);
        // Keep a copy before the file is overwritten, because it may be another program's file, named by mistake.
        if (stored.DamagedLines.Count > 0 && _file.KeepCopy() is var copy)
            LogCopied(copy);
    }

    private void WarnOfUnwritable(Exception failure)
    {
        if (Cause.Of(failure) is var cause && _unwritable.ShouldSay(cause))
            LogUnwritable(_file!.Path, cause, Remedy);
    }

    [LoggerMessage(3651, LogLevel.Warning,
        "Cannot fully load the ports file {File}: {Damage}. Restored the addresses of {Count} target(s). "
        + "Workers must POST the other targets again to get new addresses.")]
    private partial void LogDamaged(string file, string damage, int count);

    [LoggerMessage(3656, LogLevel.Information, "Saved the previous contents of the ports file to {File}")]
    private partial void LogCopied(string file);

    [LoggerMessage(3652, LogLevel.Warning, "Cannot write the ports file {File}, so new targets cannot get an address. {Remedy}. Cause: {Reason}")]
    private partial void LogUnwritable(string file, string reason, string remedy);
}
