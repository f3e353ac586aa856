namespace Pico.Tunnel.Protocol;

/// <summary>The kinds of frames. Kinds that a receiver does not know are skipped, so that versions can be mixed.</summary>
internal enum FrameType : byte
{
    Hello = 0x01,
    GoAway = 0x02,
    Ping = 0x03,
    Pong = 0x04,
    Line = 0x05,
    Reclaim = 0x06,
    Joined = 0x07,
    Renew = 0x08,
    Renewed = 0x09,
    RenewRefused = 0x0A,

    Register = 0x10,
    Registered = 0x11,
    RegisterRefused = 0x12,
    Deregister = 0x13,
    Deregistered = 0x14,

    Open = 0x20,
    Accept = 0x21,
    Refuse = 0x22,
    Data = 0x23,
    Window = 0x24,
    Reset = 0x25,
    Delivered = 0x26,
    Return = 0x27,
    Progress = 0x28,
}
