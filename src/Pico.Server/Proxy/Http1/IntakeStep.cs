using Pico.Server.Proxy.Requests;

namespace Pico.Server.Proxy.Http1;

/// <summary>What is to be done with a request.</summary>
internal enum IntakeStep : byte
{
    /// <summary>Its head is not there completely.</summary>
    More,

    /// <summary>The caller must await <see cref="RequestGate.VerifyAsync"/>. The head is then taken again.</summary>
    Verify,

    /// <summary>Send it to its endpoint.</summary>
    Relay,

    /// <summary>Answer it with <see cref="AdmittedRequest.Error"/>.</summary>
    Refuse,

    /// <summary>It is for the general path; nothing of it was consumed.</summary>
    HandOver,

    /// <summary>There is none, and none will come.</summary>
    Close,
}
