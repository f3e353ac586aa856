using System.Buffers;

namespace Pico.Tunnel.Buffers;

/// <summary>An array of a <see cref="BlockPool"/>, lent until it is disposed of, which is to be done once. One that is forgotten is the garbage collector's.</summary>
public sealed class Block : IMemoryOwner<byte>
{
    private readonly BlockPool _pool;
    private readonly LossWatch? _watch;
    private int _users; // 0 unless it is shared; else its owner and each borrower
    private bool _isAbandoned;

    internal Block(BlockPool pool, int size)
    {
        _pool = pool;
        // Pinned once: the sockets would else pin it for every call. Such arrays never move, so nothing is ever copied to compact them.
        Bytes = GC.AllocateUninitializedArray<byte>(size, pinned: true);
        _watch = pool.CountsLoans ? new(pool) : null;
    }

    /// <summary>The bytes, with what the last borrower left in them, or zeros.</summary>
    public Memory<byte> Memory => Bytes;

    internal byte[] Bytes { get; }

    /// <summary>Its place in a <see cref="Resuming.ReplayLog"/>, which so needs no objects of its own.</summary>
    internal Resuming.LogEntry Entry;

    /// <summary>True once its owner has shared it. The owner must not receive into it again.</summary>
    internal bool IsShared => _users != 0;

    /// <summary>Gives it back to its pool, unless another user still has it.</summary>
    public void Dispose()
    {
        if (IsShared)
        {
            if (Interlocked.Decrement(ref _users) > 0)
                return;
            _pool.EndSharing();
        }

        if (!_isAbandoned)
            _pool.Return(this);
        GC.KeepAlive(_watch);
    }

    /// <summary>For its owner: adds a borrower, who has to dispose of it too. False if too many blocks are shared.</summary>
    internal bool TryShare()
    {
        if (!IsShared && !_pool.TryBeginSharing())
            return false;
        Interlocked.Add(ref _users, IsShared ? 1 : 2);
        return true;
    }

    /// <summary>As <see cref="Dispose"/>, if another thread may still use its bytes. It is left to the collector.</summary>
    internal void Abandon()
    {
        _isAbandoned = true;
        Dispose();
    }

    /// <summary>Gives the memory of its bytes back to the system, until they are used again; they are lost.</summary>
    internal void Cool() => SystemMemory.GiveBack(Bytes);

    /// <summary>Ends the loan of a block that never returns, which would otherwise count against its pool for ever.</summary>
    private sealed class LossWatch(BlockPool pool)
    {
        ~LossWatch() => pool.CountLoans(-1);
    }
}
