using System.Buffers;
using Pico.Server.Proxy.Http1;

namespace Pico.Server.Proxy;

/// <summary>
/// What was sent of a request's body behind its <see cref="HeadBuffer"/>, for as long as the request may have to be sent again. The body's flow writes it, the response's lets it go.
/// </summary>
internal sealed class SentBody
{
    /// <summary>Beyond this a request cannot be sent again: such ones get a stream that the service has just used, or a new one.</summary>
    public const int MaxSize = 64 * 1024;

    private readonly Lock _access = new();
    private readonly HeadBuffer _bytes = new(); // under _access
    private bool _isWhole;                      // under _access
    private volatile bool _isUsed;

    /// <summary>True while it has all that was sent.</summary>
    public bool IsWhole
    {
        get
        {
            lock (_access)
                return _isWhole;
        }
    }

    /// <summary>The body's last byte is in it. Set by the body's flow.</summary>
    public bool IsComplete { get; set; }

    /// <summary>The bytes sent. Read this only after the writer has stopped.</summary>
    public ReadOnlyMemory<byte> Written => _bytes.Written;

    /// <summary>Begins to keep what is sent.</summary>
    public void Begin()
    {
        lock (_access)
        {
            _isUsed = _isWhole = true;
            IsComplete = false;
            _bytes.Begin(0);
        }
    }

    /// <summary>Adds what is about to be sent.</summary>
    public void Add(in ReadOnlySequence<byte> bytes)
    {
        if (!_isUsed)
            return;
        lock (_access)
        {
            if (!_isWhole)
                return;
            if (_bytes.Written.Length + bytes.Length > MaxSize)
            {
                Release();
                return;
            }

            foreach (var segment in bytes)
                _bytes.Write(segment.Span);
        }
    }

    /// <summary>It will not be sent again. Idempotent.</summary>
    public void End()
    {
        if (!_isUsed)
            return;
        lock (_access)
            Release();
    }

    private void Release()
    {
        _isUsed = _isWhole = false;
        _bytes.Release();
    }
}
